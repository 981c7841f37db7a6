package topic

import (
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// tolerateConflict keeps a Partition's conflict from stalling the Topic before it stalls that Partition, which waits for
// the next manifest of the same apply.
func tolerateConflict(c *report.Conditions, o observed, children tally) {
	for _, index := range children.withReason(hwv1alpha1.ReasonConflictingConfig) {
		if meta.IsStatusConditionTrue(o.children[index].Status.Conditions, hwv1alpha1.ConditionStalled) {
			return
		}
	}
	c.Tolerate(hwv1alpha1.ReasonConflictingConfig)
}
