package listeners

import (
	"context"
	"errors"
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/routes"
	"github.com/highwater-io/highwater/controllers/specs"
)

const routed = "{name: a, port: 9097, type: Route, tls: true}"

func TestARouteChangesOnlyWithThePodBehindIt(t *testing.T) {
	const next = "{name: a, port: 9097, type: TLSRoute, tls: true, authentication: [Plain]}"
	snap := snapshotWith(t, next, next, routed, next)
	snap.RS.Status.Listeners = Statuses(snapshotWith(t, routed, routed), nil)
	assigned := Addresses{{9097, 0}: {port: 443}, {9097, 2}: {}} // The Service of broker 2 is foreign.
	NewWithT(t).Expect(fmt.Sprint(wantedRoutes(snap, assigned))).To(Equal("[Route logs-9097-1 Route logs-9097 TLSRoute logs-9097-0]"))
}

type forbiddenReader struct{ client.Reader }

func (forbiddenReader) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return apierrors.NewForbidden(schema.GroupResource{Resource: "routes"}, "", errors.New("no role"))
}

func TestARouteProblemAffectsReadinessOnceTheListenerIsPublished(t *testing.T) {
	g, snap := NewWithT(t), snapshotWith(t, routed, routed)
	unreachable := func(published bool) []string {
		assigned := Addresses{{9097, 0}: {host: "zero", port: 443}, {9097, specs.Bootstrap}: {host: "all", port: 443}}
		if published {
			snap.RS.Status.Listeners = Statuses(snap, assigned)
		}
		api := &kube.API{Live: forbiddenReader{}, Owner: snap.RS, Notes: &findings.Log{}}
		problems, err := ReconcileRoutes(t.Context(), api, &routes.Memory{}, snap, assigned)
		g.Expect(err).NotTo(HaveOccurred())
		statuses := Statuses(snap, assigned)
		problems.AddTo(statuses)
		g.Expect(statuses[0].State).To(BeEquivalentTo("Pending"))
		return UnreachableLeaders(snap, statuses)
	}
	g.Expect(unreachable(false)).To(BeEmpty())
	g.Expect(unreachable(true)).To(ConsistOf(ContainSubstring("forbidden")))
}
