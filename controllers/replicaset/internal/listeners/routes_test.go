package listeners

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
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
		problems, err := ReconcileRoutes(t.Context(), api, &RouteMemory{}, snap, assigned)
		g.Expect(err).NotTo(HaveOccurred())
		problems.Report(api.Notes, snap, assigned, nil)
		statuses := Statuses(snap, assigned)
		problems.AddTo(snap, statuses)
		g.Expect(statuses[0].State).To(BeEquivalentTo("Pending"))
		g.Expect(statuses[0].RouteRejectedSince).To(BeNil(), "a route that cannot be read may work")
		return UnreachableLeaders(snap, statuses)
	}
	g.Expect(unreachable(false)).To(BeEmpty())
	g.Expect(unreachable(true)).To(ConsistOf(ContainSubstring("forbidden")))
}

func TestABrokerWhoseCertificateLacksItsHostIsUnroutedWhileAnotherWorks(t *testing.T) {
	g, snap, problems := NewWithT(t), snapshotWith(t, routed, routed, routed), RouteProblems{}
	assigned := Addresses{{9097, 0}: {port: 443}, {9097, 1}: {port: 443}, {9097, specs.Bootstrap}: {host: "all", port: 443}}
	published := Statuses(snap, assigned)
	problems.Report(&findings.Log{}, snap, assigned, &certificates.Report{MissingRouteHosts: []certificates.RouteHost{{Port: 9097, Broker: 1, Host: "one"}}})
	g.Expect(Statuses(snap, assigned)[0].Bootstrap).To(BeEmpty())
	g.Expect(problems.Unrouted(snap, assigned)).To(BeEmpty())

	snap.RS.Status.Listeners = published
	problems.AddTo(snap, published)
	g.Expect(UnreachableLeaders(snap, published)).To(ConsistOf(ContainSubstring("lacks the host one")))
	g.Expect(problems.Unrouted(snap, assigned)).To(Equal(map[int32]bool{1: true}))
	for _, id := range snap.BrokerIDs() {
		problems[endpoint{9097, id}] = RouteVerdict{Problem: "rejected"}
	}
	g.Expect(problems.Unrouted(snap, assigned)).To(BeEmpty())
}

func TestOnlyTheRejectionOfTheBootstrapRouteIsTimed(t *testing.T) {
	g, snap := NewWithT(t), snapshotWith(t, routed, routed)
	since := func(id int32, verdict RouteVerdict) *metav1.Time {
		snap.Now = snap.Now.Add(time.Minute)
		statuses := Statuses(snap, nil)
		RouteProblems{{9097, id}: verdict}.AddTo(snap, statuses)
		snap.RS.Status.Listeners = statuses
		return statuses[0].RouteRejectedSince
	}
	rejected := RouteVerdict{Problem: "is rejected"}
	first := since(specs.Bootstrap, rejected)
	g.Expect(first).To(HaveValue(Equal(snap.Timestamp())))
	g.Expect(since(specs.Bootstrap, rejected)).To(Equal(first))
	g.Expect(since(0, rejected)).To(BeNil())
	g.Expect(since(specs.Bootstrap, RouteVerdict{Problem: "waits", Undecided: true})).To(BeNil())
}
