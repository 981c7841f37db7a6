package forecast

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func restoredTopic(name string) *hwv1alpha1.Topic {
	return &hwv1alpha1.Topic{ObjectMeta: objectMeta(name), Spec: hwv1alpha1.TopicSpec{
		ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: newReplicaSet(3).Name}, Partitions: 2, ReplicationFactor: new(int32(3)),
		Restore: &hwv1alpha1.TopicRestore{Topic: "orders", At: new(metav1.Unix(3600, 0)), Groups: true},
	}}
}

func TestATopicWithARestoreIsNeitherCreatedEmptyNorAdopted(t *testing.T) {
	rs := newReplicaSet(3)
	withBucket(&rs.Spec)
	existing := restoredTopic("orders")
	existing.Spec.Restore = nil
	f := newFixture(t, rs, existing)

	plan := f.plan(restoredTopic("before"))
	f.equal([]Step{{Stage: 1, Action: Restore, Target: "before",
		Detail: "a new topic with the records of orders in this cluster's backup, at the last restore point up to 1970-01-01T01:00:00Z, and its group offsets",
	}}, plan.Steps)
	f.equal([]string(nil), reasonsOf(plan))
	f.expectText(plan.Assumptions, "at most 2 partitions")

	f = newFixture(t, newReplicaSet(3))
	plan = f.plan(restoredTopic("before"))
	f.equal(0, len(plan.Steps))
	f.equal([]string{hwv1alpha1.ReasonRefused}, reasonsOf(plan))
}
