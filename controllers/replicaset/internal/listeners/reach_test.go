package listeners

import (
	"testing"

	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestALeaderWithoutAnAddressIsUnreachableOnceItsListenerIsAdvertised(t *testing.T) {
	const outside = "{name: a, port: 9097, type: LoadBalancer}"
	g, snap := NewWithT(t), snapshotWith(t, outside, outside, outside)
	snap.State = fixture.Healthy().State // Broker 0 leads the only partition.
	for _, pod := range snap.Pods {
		pod.Annotations[specs.AdvertisedAnnotation(9097)] = nodeapi.AddressPending
	}
	statuses := []hwv1alpha1.ListenerStatus{{Name: "a", Port: 9097}}
	g.Expect(UnreachableLeaders(snap, statuses)).To(BeEmpty())
	statuses[0].Bootstrap = "example.com:9097"
	g.Expect(UnreachableLeaders(snap, statuses)).To(ConsistOf("broker 0 has no address on listener a"))
}
