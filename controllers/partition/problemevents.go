package partition

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// compactionEvent warns when Compacted becomes False or changes its reason. No epoch marks that change, so the event's key
// is the version of the object that has the status before.
func compactionEvent(before, after *hwv1alpha1.PartitionStatus, resourceVersion string, add eventAdder) {
	was := meta.FindStatusCondition(before.Conditions, hwv1alpha1.PartitionCompacted)
	is := meta.FindStatusCondition(after.Conditions, hwv1alpha1.PartitionCompacted)
	if is != nil && is.Status == metav1.ConditionFalse && (was == nil || was.Reason != is.Reason) {
		add(hwv1alpha1.EventCompactionProblem, true, resourceVersion+"/"+is.Reason, "%s: %s", is.Reason, is.Message)
	}
}

// withoutUploadEvent are the reasons that the ReplicaSet or the election has announced already.
var withoutUploadEvent = []string{
	hwv1alpha1.ReasonStoreUnreachable, hwv1alpha1.ReasonAccessDenied, hwv1alpha1.ReasonForeignBucket, hwv1alpha1.ReasonConditionalWritesIgnored,
	hwv1alpha1.ReasonBucketAhead, hwv1alpha1.ReasonRecovering,
}

// uploadsEvent has the same key as compactionEvent.
func uploadsEvent(before, after *hwv1alpha1.PartitionStatus, resourceVersion string, add eventAdder) {
	was := meta.FindStatusCondition(before.Conditions, hwv1alpha1.PartitionUploadsCurrent)
	is := meta.FindStatusCondition(after.Conditions, hwv1alpha1.PartitionUploadsCurrent)
	if is != nil && is.Status == metav1.ConditionFalse && (was == nil || was.Reason != is.Reason) && !slices.Contains(withoutUploadEvent, is.Reason) {
		add(hwv1alpha1.EventUploadsBehind, true, resourceVersion+"/"+is.Reason, "%s: %s", is.Reason, is.Message)
	}
}

// transactionEvents reports each change of TransactionOverdue. Their keys are like those of compactionEvent.
func transactionEvents(before, after *hwv1alpha1.PartitionStatus, resourceVersion string, add eventAdder) {
	was := meta.FindStatusCondition(before.Conditions, hwv1alpha1.PartitionTransactionOverdue)
	switch is := meta.FindStatusCondition(after.Conditions, hwv1alpha1.PartitionTransactionOverdue); {
	case is == nil || was != nil && was.Message == is.Message:
	case is.Status == metav1.ConditionTrue:
		add(hwv1alpha1.EventTransactionOverdue, true, resourceVersion+"/"+is.Reason, "%s: %s", is.Reason, is.Message)
	case was == nil || was.Status == metav1.ConditionTrue:
		add(hwv1alpha1.EventTransactionResolved, false, resourceVersion, topicplan.NoOverdueText)
	}
}
