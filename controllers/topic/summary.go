package topic

import (
	"fmt"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

const (
	pendingText     = "some Partitions have not reported this condition yet"
	unavailableText = "the metadata quorum has no leader or is unreachable; see the ReplicaSet"
)

// tally holds one condition of all of a Topic's Partitions.
type tally struct {
	// conditions has an entry for each index of the spec. It is Unknown for a Partition that has not reported.
	conditions []metav1.Condition
	indexes    map[metav1.ConditionStatus][]int32
}

// tallyOf collects a condition. With current, it ignores a condition that does not reflect the Topic's current spec.
func tallyOf(o observed, conditionType string, current bool) tally {
	all := tally{conditions: make([]metav1.Condition, o.t.Spec.Partitions), indexes: map[metav1.ConditionStatus][]int32{}}
	for index := range o.t.Spec.Partitions {
		all.conditions[index].Status = metav1.ConditionUnknown
		if p := o.children[index]; p != nil && p.DeletionTimestamp.IsZero() {
			c := meta.FindStatusCondition(p.Status.Conditions, conditionType)
			if c != nil && (!current || c.ObservedGeneration == p.Generation && inStep(o.t, p)) {
				all.conditions[index] = *c
			}
		}
		status := all.conditions[index].Status
		all.indexes[status] = append(all.indexes[status], index)
	}
	return all
}

func (t tally) count(status metav1.ConditionStatus) int32 {
	return int32(len(t.indexes[status])) //nolint:gosec // at most MaxTopicPartitions
}

func (t tally) withReason(reason string) (indexes []int32) {
	for index, c := range t.conditions {
		if c.Reason == reason {
			indexes = append(indexes, int32(index))
		}
	}
	return indexes
}

// online counts the Partitions that are known to have a leader. Ready does not show that while the spec is rejected.
func online(o observed) (n int32) {
	for index, c := range tallyOf(o, hwv1alpha1.PartitionInSync, false).conditions {
		if c.Status == metav1.ConditionUnknown {
			continue
		}
		if leader := o.children[int32(index)].Status.Leader; leader != nil && *leader >= 0 {
			n++
		}
	}
	return n
}

// describe returns a text such as "2 of 12 partitions without a leader: 3, 7".
func (t tally) describe(indexes []int32, state string) string {
	texts := make([]string, len(indexes))
	for i, index := range indexes {
		texts[i] = strconv.Itoa(int(index))
	}
	return fmt.Sprintf("%d of %d partitions %s: %s", len(indexes), len(t.conditions), state, abbreviate(texts))
}

// summary describes a Topic condition that is abnormal if it is abnormal on any Partition.
type summary struct {
	conditionType string
	// followsSpec is set if the condition's value depends on the spec.
	followsSpec bool
	// optional is set if the Topic has the condition only while a Partition has it.
	optional bool
	// sparse is set if a Partition without the condition is normal.
	sparse           bool
	normal, abnormal metav1.ConditionStatus
	normalReason     string
	// abnormalReasons is ordered by severity. The Topic shows the last one that a Partition has, or else the first.
	abnormalReasons []string
	abnormalText    string
}

var (
	inSync = summary{
		conditionType: hwv1alpha1.TopicInSync, normal: metav1.ConditionTrue, normalReason: hwv1alpha1.ReasonAllInSync,
		abnormal: metav1.ConditionFalse, abnormalReasons: []string{hwv1alpha1.ReasonUnderReplicated}, abnormalText: "with replicas out of sync",
	}
	minISRSatisfied = summary{
		conditionType: hwv1alpha1.TopicMinISRSatisfied, normal: metav1.ConditionTrue, normalReason: hwv1alpha1.ReasonEnoughInSync,
		abnormal: metav1.ConditionFalse, abnormalReasons: []string{hwv1alpha1.ReasonNotEnoughInSync}, abnormalText: "rejecting writes with acks=all",
	}
	intact = summary{
		conditionType: hwv1alpha1.TopicIntact, normal: metav1.ConditionTrue, normalReason: hwv1alpha1.ReasonAllReplicasIntact,
		abnormal: metav1.ConditionFalse, abnormalReasons: []string{hwv1alpha1.ReasonReplicaDamaged}, abnormalText: "with a corrupt replica",
	}
	compacted = summary{
		conditionType: hwv1alpha1.TopicCompacted, optional: true, normal: metav1.ConditionTrue, normalReason: hwv1alpha1.ReasonNoCompactionProblem,
		abnormal: metav1.ConditionFalse, abnormalText: "with a compaction problem",
		abnormalReasons: []string{hwv1alpha1.ReasonTombstonesHeld, hwv1alpha1.ReasonCompactionOverdue, hwv1alpha1.ReasonCompactionNoRoom, hwv1alpha1.ReasonCompactionFailed},
	}
	transactionOverdue = summary{
		conditionType: hwv1alpha1.TopicTransactionOverdue, optional: true, sparse: true, normal: metav1.ConditionFalse, normalReason: hwv1alpha1.ReasonNoOverdueTransaction,
		abnormal: metav1.ConditionTrue, abnormalText: "with an overdue transaction",
		abnormalReasons: []string{hwv1alpha1.ReasonCoordinatorDelayed, hwv1alpha1.ReasonCoordinatorUnavailable, hwv1alpha1.ReasonTransactionHanging},
	}
	uploadsCurrent = summary{
		conditionType: hwv1alpha1.TopicUploadsCurrent, optional: true, normal: metav1.ConditionTrue, normalReason: hwv1alpha1.ReasonUpToDate,
		abnormal: metav1.ConditionFalse, abnormalText: "with uploads that are behind",
		abnormalReasons: []string{
			hwv1alpha1.ReasonBacklog, hwv1alpha1.ReasonCopyDisabled, hwv1alpha1.ReasonRecovering, hwv1alpha1.ReasonTransactionOpen, hwv1alpha1.ReasonUncommitted,
			hwv1alpha1.ReasonStoreUnreachable, hwv1alpha1.ReasonAccessDenied, hwv1alpha1.ReasonConditionalWritesIgnored, hwv1alpha1.ReasonForeignBucket,
			hwv1alpha1.ReasonCorruptRecords, hwv1alpha1.ReasonManifestInvalid, hwv1alpha1.ReasonBackupInvalid,
			hwv1alpha1.ReasonBucketAhead,
		},
	}
	reassigning = summary{
		conditionType: hwv1alpha1.TopicReassigning, followsSpec: true, normal: metav1.ConditionFalse, normalReason: hwv1alpha1.ReasonNotReassigning,
		abnormal: metav1.ConditionTrue, abnormalReasons: []string{hwv1alpha1.ReasonMoving, hwv1alpha1.ReasonBlocked}, abnormalText: "being reassigned",
	}
)

// set sets the condition. Accepted must be set first.
func (s summary) set(c *report.Conditions, o observed) tally {
	children := tallyOf(o, s.conditionType, s.followsSpec)
	switch abnormal := children.indexes[s.abnormal]; {
	case len(abnormal) > 0:
		worst := 0
		for _, index := range abnormal {
			worst = max(worst, slices.Index(s.abnormalReasons, children.conditions[index].Reason))
		}
		c.Set(s.conditionType, s.abnormal, s.abnormalReasons[worst], children.describe(abnormal, s.abnormalText))
	case s.optional && children.count(s.normal) == 0:
		c.Omit(s.conditionType)
	case s.sparse || children.count(s.normal) == o.t.Spec.Partitions:
		c.Set(s.conditionType, s.normal, s.normalReason, "")
	case c.Get(hwv1alpha1.TopicAccepted).Status == metav1.ConditionFalse:
		c.Set(s.conditionType, metav1.ConditionUnknown, hwv1alpha1.ReasonNotAccepted, "the Topic is not accepted")
	case len(children.withReason(hwv1alpha1.ReasonMetadataUnavailable)) > 0:
		c.Set(s.conditionType, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, unavailableText)
	default:
		c.Set(s.conditionType, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, pendingText)
	}
	return children
}
