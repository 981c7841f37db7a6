package topic

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

const (
	pendingText     = "some partitions have not reported this condition yet"
	notAcceptedText = "the Topic is not accepted"
	unavailableText = "the metadata quorum has no leader or is unreachable; see the ReplicaSet"
)

// tally holds one condition of all of a Topic's partitions.
type tally struct {
	// conditions has an entry for each index of the spec. It is Unknown for a partition that has not reported.
	conditions []metav1.Condition
	indexes    map[metav1.ConditionStatus][]int32
}

func tallyOf(states []state, conditionType string) tally {
	all := tally{conditions: make([]metav1.Condition, len(states)), indexes: map[metav1.ConditionStatus][]int32{}}
	for index := range states {
		c := states[index].get(conditionType)
		all.conditions[index], all.indexes[c.Status] = c, append(all.indexes[c.Status], int32(index))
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

// online counts the partitions that are known to have a leader. Ready does not show that while the spec is rejected.
func online(states []state) (n int32) {
	for i := range states {
		if s := &states[i]; s.get(hwv1alpha1.PartitionInSync).Status != metav1.ConditionUnknown &&
			s.committed.Leader >= 0 {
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

// describesMore reports whether a later result of describe must include a partition that an earlier one does not.
func describesMore(earlier, later string) bool {
	parse := func(text string) (count int, listed []string) {
		number, _, _ := strings.Cut(text, " ")
		count, _ = strconv.Atoi(number)
		_, list, _ := strings.Cut(text, ": ")
		list, _, _ = strings.Cut(list, " and ")
		return count, strings.Split(list, ", ")
	}
	before, known := parse(earlier)
	now, listed := parse(later)
	// A repair also brings a partition into an abbreviated list.
	return now > before || (now == before || len(known) == before) &&
		slices.ContainsFunc(listed, func(index string) bool { return !slices.Contains(known, index) })
}

// summary describes a Topic condition that is abnormal if it is abnormal on any partition.
type summary struct {
	conditionType string
	// optional is set if the Topic has the condition only while a partition has it.
	optional bool
	// sparse is set if a partition without the condition is normal.
	sparse           bool
	normal, abnormal metav1.ConditionStatus
	normalReason     string
	// abnormalReasons is ordered by severity. The Topic shows the last one that a partition has, or else the first.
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
		abnormalReasons: []string{
			hwv1alpha1.ReasonTombstonesHeld, hwv1alpha1.ReasonCompactionOverdue,
			hwv1alpha1.ReasonCompactionNoRoom, hwv1alpha1.ReasonCompactionFailed,
		},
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
		conditionType: hwv1alpha1.TopicReassigning,
		normal:        metav1.ConditionFalse, normalReason: hwv1alpha1.ReasonNotReassigning,
		abnormal: metav1.ConditionTrue, abnormalText: "being reassigned",
		abnormalReasons: []string{hwv1alpha1.ReasonMoving, hwv1alpha1.ReasonBlocked},
	}
)

// set sets the condition. Accepted must be set first.
func (s summary) set(c *report.Conditions, states []state) tally {
	all := tallyOf(states, s.conditionType)
	switch abnormal := all.indexes[s.abnormal]; {
	case len(abnormal) > 0:
		worst := 0
		for _, index := range abnormal {
			worst = max(worst, slices.Index(s.abnormalReasons, all.conditions[index].Reason))
		}
		c.Set(s.conditionType, s.abnormal, s.abnormalReasons[worst], all.describe(abnormal, s.abnormalText))
	case s.optional && all.count(s.normal) == 0:
		c.Omit(s.conditionType)
	case s.sparse || len(all.indexes[s.normal]) == len(states):
		c.Set(s.conditionType, s.normal, s.normalReason, "")
	case c.Get(hwv1alpha1.TopicAccepted).Status == metav1.ConditionFalse:
		c.Set(s.conditionType, metav1.ConditionUnknown, hwv1alpha1.ReasonNotAccepted, notAcceptedText)
	case len(all.withReason(hwv1alpha1.ReasonMetadataUnavailable)) > 0:
		c.Set(s.conditionType, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable, unavailableText)
	default:
		c.Set(s.conditionType, metav1.ConditionUnknown, hwv1alpha1.ReasonPending, pendingText)
	}
	return all
}
