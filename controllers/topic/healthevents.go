package topic

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// summarized are the reasons that a broker's failure or a large apply causes on many Topics. Possible data loss,
// corruption and problems with a spec always get an event of their own.
var summarized = []string{
	hwv1alpha1.EventLeaderLost, hwv1alpha1.EventLeaderElected, hwv1alpha1.EventISRShrunk, hwv1alpha1.EventISRExpanded,
	hwv1alpha1.EventUnderMinISR, hwv1alpha1.EventMinISRRestored,
	hwv1alpha1.EventTransactionOverdue, hwv1alpha1.EventTransactionResolved,
	hwv1alpha1.EventQueueBlocked, hwv1alpha1.EventQueueUnblocked, hwv1alpha1.EventSizeLimitReached,
	hwv1alpha1.EventUploadsBehind, hwv1alpha1.EventCompactionProblem, hwv1alpha1.EventReassignmentStarted,
	hwv1alpha1.EventTopicCreated, hwv1alpha1.EventTopicAdopted,
}

// transitions has the events for a Topic's condition that becomes abnormal, and for its direct return to normal.
var transitions = []struct {
	problem
	began, ended, endedText string
}{
	{problem{hwv1alpha1.TopicReady, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader},
		hwv1alpha1.EventLeaderLost, hwv1alpha1.EventLeaderElected, "every partition has a leader again"},
	{problem{hwv1alpha1.TopicMinISRSatisfied, metav1.ConditionFalse, ""},
		hwv1alpha1.EventUnderMinISR, hwv1alpha1.EventMinISRRestored,
		"every partition accepts writes with acks=all again"},
	{problem{hwv1alpha1.TopicInSync, metav1.ConditionFalse, ""},
		hwv1alpha1.EventISRShrunk, hwv1alpha1.EventISRExpanded, "all replicas are in sync again"},
	{problem{hwv1alpha1.TopicTransactionOverdue, metav1.ConditionTrue, ""},
		hwv1alpha1.EventTransactionOverdue, hwv1alpha1.EventTransactionResolved,
		"no partition has an overdue transaction"},
	{problem: problem{hwv1alpha1.TopicIntact, metav1.ConditionFalse, ""}, began: hwv1alpha1.EventReplicaDamaged},
	{problem: problem{hwv1alpha1.TopicUploadsCurrent, metav1.ConditionFalse, ""}, began: hwv1alpha1.EventUploadsBehind},
	{problem: problem{hwv1alpha1.TopicCompacted, metav1.ConditionFalse, ""}, began: hwv1alpha1.EventCompactionProblem},
	{problem: problem{hwv1alpha1.TopicReassigning, metav1.ConditionTrue, ""},
		began: hwv1alpha1.EventReassignmentStarted},
}

// healthEvents reports the changes of the conditions of a Topic without Partition objects. Their key is the version
// that has the previous status, so a reconciliation that is repeated adds none.
func healthEvents(t *hwv1alpha1.Topic, next *hwv1alpha1.TopicStatus) (all []report.Event) {
	for _, tr := range transitions {
		was := meta.FindStatusCondition(t.Status.Conditions, tr.conditionType)
		is := meta.FindStatusCondition(next.Conditions, tr.conditionType)
		if tr.conditionType == hwv1alpha1.TopicReady {
			was, is = leadership(t, &t.Status), leadership(t, next)
		}
		event := report.Event{Key: t.ResourceVersion}
		switch {
		case tr.conditionType == hwv1alpha1.TopicIntact && tr.matches(was) && tr.matches(is) &&
			describesMore(was.Message, is.Message):
			event.Reason, event.Warning = tr.began, true
			event.Message = is.Message + example(newlyAffected(&t.Status, next, tr.conditionType), tr.conditionType)
		case tr.matches(is) && !tr.matches(was):
			event.Reason, event.Warning = tr.began, tr.conditionType != hwv1alpha1.TopicReassigning
			event.Message = is.Message + example(next.WorstPartitions, tr.conditionType)
		case tr.ended != "" && tr.matches(was) && is != nil && is.Status != was.Status &&
			is.Status != metav1.ConditionUnknown:
			event.Reason, event.Message = tr.ended, tr.endedText
		default:
			continue
		}
		all = append(all, event)
	}
	return all
}

// leadership returns Ready as it would be if the spec were accepted, or nil if that is unknown.
func leadership(t *hwv1alpha1.Topic, s *hwv1alpha1.TopicStatus) *metav1.Condition {
	ready := meta.FindStatusCondition(s.Conditions, hwv1alpha1.TopicReady)
	switch total := min(t.Spec.Partitions, s.Partitions); {
	case ready == nil || ready.Reason != hwv1alpha1.ReasonNotAccepted:
		return ready
	case example(s.WorstPartitions, hwv1alpha1.PartitionReady) != "":
		return &metav1.Condition{Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonNoLeader,
			Message: fmt.Sprintf("%d of %d partitions without a leader", total-s.OnlinePartitions, total)}
	case total > 0 && s.OnlinePartitions >= total:
		return &metav1.Condition{Status: metav1.ConditionTrue}
	}
	return nil
}

// newlyAffected returns the worst partitions of next, except those that before lists with a problem.
func newlyAffected(before, next *hwv1alpha1.TopicStatus, conditionType string) []hwv1alpha1.UnhealthyPartition {
	return slices.DeleteFunc(slices.Clone(next.WorstPartitions), func(u hwv1alpha1.UnhealthyPartition) bool {
		return slices.ContainsFunc(before.WorstPartitions, func(old hwv1alpha1.UnhealthyPartition) bool {
			return old.Index == u.Index && meta.FindStatusCondition(conditionsOf(old), conditionType) != nil
		})
	})
}

// example describes the worst partition that has a problem, as the end of a message.
func example(worst []hwv1alpha1.UnhealthyPartition, conditionType string) string {
	for _, u := range worst {
		if c := meta.FindStatusCondition(conditionsOf(u), conditionType); c != nil {
			return fmt.Sprintf("; partition %d: %s", u.Index, c.Message)
		}
	}
	return ""
}

// reportedElections has the leader epoch of each partition's last lossy election that has had its event. It lives in
// memory, as the operator's record of those elections does.
type reportedElections map[ident.TopicPartition]ident.Epoch

// reportLossyElections warns of the elections that may have lost records, unless a Partition does. They leave no trace
// in a status, so the event does not depend on a change of it.
func (r *Reconciler) reportLossyElections(ctx context.Context, o observed) error {
	topic := o.kafkaTopic()
	if topic == nil {
		return nil
	}
	stored, _ := r.lossyElections.Load(o.t.UID)
	reported, _ := stored.(reportedElections)
	fresh, texts, key := reportedElections{}, []string{}, topic.ID.String()
	for index, committed := range topic.Partitions() {
		id := ident.TopicPartition{Topic: topic.ID, Index: index}
		election, found := o.lossyElection(id, committed)
		if last, known := reported[id]; !found || known && last >= election.LeaderEpoch {
			continue
		}
		switch p := o.reporter(index, topic.ID.String()); {
		case p == nil:
			texts = append(texts, fmt.Sprintf("broker %d for partition %d", election.Leader, index))
			key += fmt.Sprintf("/%d:%d", index, election.LeaderEpoch)
		case p.Status.LeaderEpoch == nil || *p.Status.LeaderEpoch < int32(election.LeaderEpoch):
			continue // It may be deleted before it has reported the election.
		}
		fresh[id] = election.LeaderEpoch
	}
	if len(texts) > 0 {
		err := r.Events.Write(ctx, hwv1alpha1.KindTopic, o.t, report.Event{
			Reason: hwv1alpha1.EventUncleanLeaderElected, Warning: true, Key: key,
			Message: "records may be lost: elected a leader from outside the ISR and ELR: " + abbreviate(texts),
		})
		if err != nil {
			return err
		}
	}
	if len(fresh) > 0 {
		all := reportedElections{}
		maps.Copy(all, reported)
		maps.Copy(all, fresh)
		r.lossyElections.Store(o.t.UID, all)
	}
	return nil
}

// lossyElection returns the last election of a partition that may have lost records.
func (o observed) lossyElection(id ident.TopicPartition, p *metadata.Partition) (election metadata.Election, found bool) {
	if seen := o.state.LossyElection(id); seen.Kind.Lossy() {
		return seen, true
	}
	// The mark outlasts an operator that was away, as long as the leader has not recovered.
	return metadata.Election{Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Kind: metadata.ElectedUnclean},
		p.RecoveryState == metadata.Recovering && p.Leader >= 0 && !cluster.AwaitsRestore(o.state.Image, id)
}
