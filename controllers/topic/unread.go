package topic

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// needQuorum are the conditions that become Unknown while the quorum is unavailable.
var needQuorum = []string{hwv1alpha1.TopicReady, hwv1alpha1.TopicInSync, hwv1alpha1.TopicMinISRSatisfied}

// keepHealth is setHealth while the metadata has not been read. It keeps what can still be true, so that a restart of
// the operator writes nothing.
func keepHealth(c *report.Conditions, o observed, next *hwv1alpha1.TopicStatus, unavailable bool) {
	stored, accepted := &o.t.Status, c.Get(hwv1alpha1.TopicAccepted)
	rejected := accepted.Status == metav1.ConditionFalse
	for _, s := range []summary{compacted, transactionOverdue, uploadsCurrent} {
		c.Omit(s.conditionType)
		c.Keep(s.conditionType)
	}
	for _, condition := range append([]string{hwv1alpha1.TopicIntact, hwv1alpha1.TopicReassigning}, needQuorum...) {
		was := meta.FindStatusCondition(stored.Conditions, condition)
		outdated := was == nil || stored.Partitions < o.t.Spec.Partitions ||
			was.Reason == hwv1alpha1.ReasonNotAccepted && !rejected ||
			unavailable && slices.Contains(needQuorum, condition) ||
			condition == hwv1alpha1.TopicReassigning && stored.ObservedGeneration != o.t.Generation
		switch {
		case rejected && condition == hwv1alpha1.TopicReady:
			c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNotAccepted, accepted.Message)
		case !outdated:
			c.Keep(condition)
		case rejected:
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonNotAccepted, notAcceptedText)
		default:
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, unavailableText)
		}
	}
	next.ReassigningPartitions, next.WorstPartitions = stored.ReassigningPartitions, stored.WorstPartitions
	if unavailable {
		next.WorstPartitions = withoutISRProblems(stored.WorstPartitions)
		return
	}
	next.ReadyPartitions, next.OnlinePartitions = stored.ReadyPartitions, stored.OnlinePartitions
	next.InSyncPartitions, next.UnderMinISRPartitions = stored.InSyncPartitions, stored.UnderMinISRPartitions
}
