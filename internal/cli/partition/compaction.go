package partition

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// compactionRemedies has the remedy for each reason of Compacted=False.
var compactionRemedies = map[string]string{
	hwv1alpha1.ReasonCompactionFailed: "Check that broker's log and disk. It retries compaction every 5 minutes; if only it fails, reassign the replica.",
	hwv1alpha1.ReasonCompactionNoRoom: "Raise spec.storage.size of the ReplicaSet. Compaction needs free space of about 2 segments, and is retried every minute.",
	hwv1alpha1.ReasonCompactionOverdue: "If the cleaner does not keep up, raise --cleaner-io-bytes-per-second. " +
		"Otherwise check for a stalled high watermark or corrupt records.",
	hwv1alpha1.ReasonTombstonesHeld: "Restore the broker that has not fetched the tombstones, or reassign its replica.",
}

func diagnoseCompaction(conditions []metav1.Condition, r *Report) {
	if c := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionCompacted); c != nil && c.Status == metav1.ConditionFalse {
		r.add(fmt.Sprintf("Compaction has a problem (%s) on %s.", c.Reason, c.Message), compactionRemedies[c.Reason])
	}
}
