package forecast

import (
	"cmp"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// reasonPartitionObjects is that of the warning about a change of partitionObjects.
const reasonPartitionObjects = "PartitionObjects"

// reportPartitionObjects warns of the existing Topics that gain or lose their Partition objects. A change of the
// default is counted and not simulated, because it sends no request to the cluster.
func (s *simulation) reportPartitionObjects(existing []client.Object) {
	stored := map[client.ObjectKey]*hwv1alpha1.Topic{}
	for _, object := range existing {
		if t, is := object.(*hwv1alpha1.Topic); is && t.Status.TopicID != "" {
			stored[client.ObjectKeyFromObject(t)] = t
		}
	}
	rs := s.inForce()
	topics, partitions := map[hwv1alpha1.PartitionObjects]int{}, map[hwv1alpha1.PartitionObjects]int{}
	for _, t := range all[*hwv1alpha1.Topic](s.api.store) {
		before, to := stored[client.ObjectKeyFromObject(t)], cmp.Or(t.Spec.PartitionObjects,
			rs.Spec.DefaultPartitionObjects())
		if before != nil && tenancy.Includes(rs, t) &&
			to != cmp.Or(before.Spec.PartitionObjects, s.current.Spec.DefaultPartitionObjects()) {
			topics[to], partitions[to] = topics[to]+1, partitions[to]+int(t.Spec.Partitions)
		}
	}
	for _, change := range []struct {
		to   hwv1alpha1.PartitionObjects
		text string
	}{
		{hwv1alpha1.PartitionObjectsNone, "the operator deletes the Partition objects of %s (%s), except pinned ones"},
		{hwv1alpha1.PartitionObjectsAll, "the operator creates Partition objects for %s (%s)"},
	} {
		if topics[change.to] > 0 {
			s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
				Object: idOf(rs.Object(), rs.Name), Reason: reasonPartitionObjects,
				Message: fmt.Sprintf(change.text, Count(topics[change.to], "Topic"),
					Count(partitions[change.to], "partition")) +
					"; that moves and deletes no records",
			})
		}
	}
}
