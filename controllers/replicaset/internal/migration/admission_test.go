package migration

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/specs"
)

// withForcedClass returns an operation whose API server gives every new PVC another class than the spec's.
func withForcedClass(g *WithT) *operation {
	snap, scheme := fixture.Healthy(), runtime.NewScheme()
	snap.RS.Spec.Storage = hwv1alpha1.StorageSpec{UpdatePolicy: hwv1alpha1.VolumesReplace, StorageClassName: new("wanted")}
	g.Expect(clientgoscheme.AddToScheme(scheme)).To(Succeed())
	g.Expect(hwv1alpha1.AddToScheme(scheme)).To(Succeed())
	server := fake.NewClientBuilder().WithScheme(scheme).WithObjects(snap.RS.Object()).WithInterceptorFuncs(interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
			if claim, ok := object.(*corev1.PersistentVolumeClaim); ok {
				claim.UID, claim.Spec.StorageClassName = uuid.NewUUID(), new("forced")
			}
			return c.Create(ctx, object, options...)
		},
	}).Build()
	o := &operation{api: fixture.API(snap.RS, server, server), memory: &Memory{}}
	o.Snapshot, o.View = snap, disruption.NewView(snap, voters.Step{})
	return o
}

func TestAProbeThatAdmissionHasChangedBlocksTheReplacement(t *testing.T) {
	g := NewWithT(t)
	o := withForcedClass(g)
	node, _ := o.Snapshot.Node(0)
	for range 3 { // It creates the PVC, then the pod, and then checks them.
		g.Expect(o.probe(t.Context(), node)).To(Succeed())
	}
	g.Expect(o.api.Notes.Progress).To(ContainElement(And(
		HaveField("Reason", hwv1alpha1.ReasonVolumeReplacementBlocked), HaveField("Message", ContainSubstring("admission has changed PVC logs-volume-probe")))))
}

func TestAnUnusedPVCIsRecreatedOnlyOnceForOneSpec(t *testing.T) {
	g := NewWithT(t)
	o := withForcedClass(g)
	node, _ := o.Snapshot.Node(0)
	delete(o.Snapshot.Pods, node.ID)
	for _, left := range []int{0, 1} {
		claim := specs.Claim(o.Snapshot.RS, node, fixture.Directory(8), fixture.Directory(9), 0)
		g.Expect(o.api.Client.Create(t.Context(), claim)).To(Succeed())
		claim.Status.Phase = corev1.ClaimPending
		o.Snapshot.Claims[node.ID] = observed.Claim{PersistentVolumeClaim: claim}
		g.Expect(o.discardUnused(t.Context())).To(Succeed())
		var claims corev1.PersistentVolumeClaimList
		g.Expect(o.api.Client.List(t.Context(), &claims)).To(Succeed())
		g.Expect(claims.Items).To(HaveLen(left))
	}
}

func TestAUsedPVCIsReplacedOnlyOnceForOneSpec(t *testing.T) {
	g := NewWithT(t)
	o := withForcedClass(g)
	node, _ := o.Snapshot.Node(0)
	o.Pending = []int32{node.ID}
	create := func() {
		claim := specs.Claim(o.Snapshot.RS, node, fixture.Directory(8), fixture.Directory(9), 0)
		g.Expect(o.api.Client.Create(t.Context(), claim)).To(Succeed())
		o.Snapshot.Claims[node.ID] = observed.Claim{PersistentVolumeClaim: claim, Identity: specs.Identity{Formatted: true}}
	}
	create()
	g.Expect(o.deleteClaim(t.Context(), node)).To(Succeed())
	g.Expect(o.replacedInVain()).To(BeEmpty(), "the cache still has the deleted PVC")
	create()
	g.Expect(o.replacedInVain()).To(HavePrefix("admission has changed the new PVC data-logs-0"))
}
