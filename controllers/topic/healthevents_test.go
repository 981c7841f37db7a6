package topic

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/pkg/ident"
)

// watchHealth returns a cluster with 12 partitions, and a function that stores the Topic's next status and checks how
// many events with a reason that causes.
func watchHealth(t *testing.T, rejected rejection) (*clustertest.Cluster, func(reason string, want int)) {
	c, o := clustertest.New(), created(nil)
	c.Follow(1000, 1)
	c.MakeTopic(*orders(12, 3, nil))
	o.t.Spec.Partitions, o.t.Spec.ReplicationFactor = 12, new(int32(3))
	o.t.Status.TopicID = c.TopicID("orders").String()
	connection := c.Open(cluster.Target{}, func(cluster.Change) {})
	return c, func(reason string, want int) {
		t.Helper()
		o.state = connection.State()
		next := status(o, rejected, topicadmin.Outcome{}, rejection{}, metav1.Unix(200, 0))
		all, got := healthEvents(o.t, &next), 0
		for _, event := range all {
			if event.Reason == reason {
				got++
			}
		}
		if o.t.Status = next; got != want {
			t.Errorf("got %+v, want %d of %s", all, want, reason)
		}
	}
}

func TestARejectedTopicReportsTheLossOfALeader(t *testing.T) {
	c, expect := watchHealth(t, reject(hwv1alpha1.ReasonInvalidSpec, "invalid"))
	expect(hwv1alpha1.EventLeaderLost, 0)
	c.ISR("orders", 1, -1, 0)
	expect(hwv1alpha1.EventLeaderLost, 1)
	expect(hwv1alpha1.EventLeaderLost, 0)
	c.ISR("orders", 1, 0, 0)
	expect(hwv1alpha1.EventLeaderElected, 1)
}

func TestEachFurtherCorruptPartitionHasAnEvent(t *testing.T) {
	c, expect := watchHealth(t, rejection{})
	for index := range int32(12) {
		c.Directory("orders", index, 2, ident.LostDirectory)
		expect(hwv1alpha1.EventReplicaDamaged, 1)
		expect(hwv1alpha1.EventReplicaDamaged, 0)
	}
	for index := range int32(11) {
		c.Directory("orders", index, 2, ident.UUID{})
		expect(hwv1alpha1.EventReplicaDamaged, 0)
	}
	c.Directory("orders", 11, 2, ident.UUID{})
	c.Directory("orders", 3, 2, ident.LostDirectory)
	expect(hwv1alpha1.EventReplicaDamaged, 1)
}
