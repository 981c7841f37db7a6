package topic

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// groupsRecheck is short, because Ready waits for the groups.
const groupsRecheck = 250 * time.Millisecond

// setRestored sets the condition Restored, and returns status.restore. Accepted must be set first.
func setRestored(c *report.Conditions, o observed, now metav1.Time) *hwv1alpha1.TopicRestoreStatus {
	const condition = hwv1alpha1.TopicRestored
	t, accepted := o.t, c.Get(hwv1alpha1.TopicAccepted)
	origin, own := o.restoreOrigin()
	stored := meta.FindStatusCondition(t.Status.Conditions, condition)
	switch {
	case restoreCompleted(t) && (t.Status.TopicID != "" || o.state.Image == nil || o.kafkaTopic() != nil):
		if stored != nil && stored.Status == metav1.ConditionTrue && own {
			return addLateLosses(c, o, stored.Message)
		}
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonRestoreComplete, "")
		}
		return t.Status.Restore
	case own && o.set != nil:
		return setBegun(c, o, origin, now)
	case t.Spec.Restore == nil && (t.Status.Restore == nil || t.Status.TopicID == ""):
		c.Omit(condition)
	case accepted.Status == metav1.ConditionFalse:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNotAccepted, accepted.Message)
	case o.state.Image == nil:
		if stored == nil || stored.Status == metav1.ConditionTrue || !c.Keep(condition) {
			c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonPending, o.state.UnreadText())
		}
	case t.Status.TopicID != "":
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonTopicExists,
			"spec.restore has no effect, because the topic was not created from a backup: remove it, and restore into a new Topic")
	default:
		found := o.requestProblem()
		c.SetReported(condition, found.Reason, found.Message)
	}
	if t.Status.TopicID == "" && o.state.Image != nil {
		return nil
	}
	return t.Status.Restore
}

// addLateLosses is setRestored for a completed restore. A leader's report can show the end before the operator's
// metadata has a loss.
func addLateLosses(c *report.Conditions, o observed, message string) *hwv1alpha1.TopicRestoreStatus {
	known := o.t.Status.Restore.GetMissing()
	late := slices.DeleteFunc(o.losses(), func(loss string) bool { return slices.Contains(known, loss) })
	if len(late) == 0 {
		c.Keep(hwv1alpha1.TopicRestored)
		return o.t.Status.Restore
	}
	if clause := lossClause(late); !strings.Contains(message, clause) { // A status of release 0.4.0 has only the clause.
		message += clause
	}
	c.Set(hwv1alpha1.TopicRestored, metav1.ConditionTrue, hwv1alpha1.ReasonRestoredWithLoss, message)
	status := *o.t.Status.Restore
	status.Missing = new(o.losses())
	return &status
}

// requestProblem explains why the topic does not exist yet. A problem of an earlier spec does not count.
func (o observed) requestProblem() report.RestoreFinding {
	stored, found := o.storedRequest()
	problem := stored.Problem
	switch {
	case !found || problem.Reason == "" || !stored.SameRequest(o.restoreRequest()):
		return report.RestoreFindingf(hwv1alpha1.ReasonPending, "waiting for the active controller to find topic %s in the backup", o.restoreSource().Topic)
	case !tenancy.IsTenant(o.t) || problem.Reason == nodeapi.TopicMismatch || problem.Reason == nodeapi.Pending:
		return report.RestoreFinding(problem)
	case problem.Reason == nodeapi.NotInBackup: // A tenant must not learn which other topics existed.
		return report.RestoreFindingf(problem.Reason, "the backup has no topic %s of this namespace for that time: correct spec.restore.topic or spec.restore.at", stored.Topic)
	}
	return report.RestoreFindingf(problem.Reason, "the cluster cannot read its backup; ask the administrator of ReplicaSet %s", o.t.ReplicaSetKey())
}

// setBegun is setRestored once the topic exists, until the stored status has the completion.
func setBegun(c *report.Conditions, o observed, origin marks.Origin, now metav1.Time) *hwv1alpha1.TopicRestoreStatus {
	const condition = hwv1alpha1.TopicRestored
	source := origin.Source
	status := &hwv1alpha1.TopicRestoreStatus{RestorePoint: timeOf(cmp.Or(source.PointAtMs, source.AtMs))}
	if source.RecoveryPointMs > 0 {
		status.RecoveryPoint = new(timeOf(source.RecoveryPointMs))
	}
	var changed string
	if stored, found := o.storedRequest(); found && o.t.Spec.Restore != nil && stored.TopicSource != o.restoreSource() {
		changed = "; spec.restore was changed after the restore had begun, which has no effect: create another Topic for that source"
	}
	// The completion ends the request, which a status without the topic's id would send again.
	unrecorded := report.RestoreFinding{}
	if o.t.Status.TopicID == "" {
		unrecorded = report.RestoreFinding{Reason: hwv1alpha1.ReasonPending, Message: "the topic has been created"}
	}
	if found := cmp.Or(o.remainingWork(), unrecorded); found != (report.RestoreFinding{}) {
		c.Set(condition, metav1.ConditionFalse, found.Reason, strings.TrimSuffix(found.Message, changed)+changed)
		return status
	}
	status.CompletedAt = &now
	reason, message := hwv1alpha1.ReasonRestoreComplete, "restored "+sourceText(origin.Topic, status)
	undo, undone := o.undo()
	if undone {
		message = o.undoText(undo)
	}
	if lost := o.losses(); len(lost) > 0 {
		reason, message = hwv1alpha1.ReasonRestoredWithLoss, message+lossClause(lost)
		status.Missing = &lost
	} else if !undone && len(marks.Losses(o.state.Image)) >= marks.MaxLosses {
		message += "; the cluster's list of skipped records is full, so a loss would not be named"
	}
	if groups := o.groups.oversized; len(groups) > 0 {
		reason = hwv1alpha1.ReasonRestoredWithLoss
		message += fmt.Sprintf("; these groups lack offsets whose group ID and metadata exceed %d KiB as JSON, so reset those: %s",
			nodeapi.MaxRestoredCommitBytes>>10, groupsText(groups))
	}
	if groups := o.groups.incompatible; len(groups) > 0 {
		reason = hwv1alpha1.ReasonRestoredWithLoss
		message += "; these groups lack their offsets, because a group of another type has the ID, " +
			"or share groups need spec.queues.enabled in the ReplicaSet, so reset those: " + groupsText(groups)
	}
	if groups := o.groups.differing; len(groups) > 0 {
		message += "; these groups keep other offsets that they already had: " + groupsText(groups)
	}
	c.Set(condition, metav1.ConditionTrue, reason, message+changed)
	return status
}

// remainingWork returns the zero value once the restore is complete. What needs an action comes first.
func (o observed) remainingWork() report.RestoreFinding {
	if _, undone := o.undo(); undone {
		return o.undoWork()
	}
	topics := report.RestoredTopics{Kind: hwv1alpha1.KindTopic, Image: o.state.Image, Sorted: []*metadata.Topic{o.kafkaTopic()}, Report: o.report}
	topics.Tenant = tenancy.IsTenant(o.t)
	stored := o.storedRestored()
	records := topics.Remaining(stored)
	if records.Reason != "" && stored.Reason != "" && stored.Reason != hwv1alpha1.ReasonPending && !o.leadersAsked() {
		return stored
	}
	if groups := o.groupsWork(); groups.Reason != "" && (records.Reason == "" || apiview.RestoreAdvances(records.Reason) && !apiview.RestoreAdvances(groups.Reason)) {
		return groups
	}
	return records
}

func (o observed) groupsWork() report.RestoreFinding {
	const remedy = "remove spec.restore.groups"
	switch g, tenant := o.groups, tenancy.IsTenant(o.t); {
	case g.invalid != "" && tenant:
		return report.RestoreFindingf(hwv1alpha1.ReasonBackupInvalid, "the backup lacks group offsets; ask the administrator of ReplicaSet %s, or %s", o.t.ReplicaSetKey(), remedy)
	case g.invalid != "":
		return report.RestoreFindingf(hwv1alpha1.ReasonBackupInvalid, "the backup lacks group offsets: %s; put the objects back, or %s", g.invalid, remedy)
	case len(g.active) > 0:
		return report.RestoreFindingf(hwv1alpha1.ReasonGroupsActive, "these groups get their offsets once they have no members: %s; stop their members, or %s", groupsText(g.active), remedy)
	case g.pending && g.failure != nil && !tenant:
		return report.RestoreFindingf(hwv1alpha1.ReasonPending, "retrying the group offsets: %v", g.failure).Steady(o.storedRestored())
	case g.pending:
		return report.RestoreFinding{Reason: hwv1alpha1.ReasonPending, Message: "restoring the group offsets"}
	}
	return report.RestoreFinding{}
}

func (o observed) report(leader ident.NodeID) cluster.NodeTiering {
	if o.facts == nil {
		return cluster.NodeTiering{}
	}
	return o.facts.Tiering(leader)
}

// leadersAsked is false for a few seconds after the operator has started.
func (o observed) leadersAsked() bool {
	for _, p := range o.kafkaTopic().Partitions() {
		if p.Leader != ident.NoNode && o.report(p.Leader).Pod == "" {
			return false
		}
	}
	return true
}

func (o observed) storedRestored() report.RestoreFinding {
	if c := meta.FindStatusCondition(o.t.Status.Conditions, hwv1alpha1.TopicRestored); c != nil && c.Status == metav1.ConditionFalse && c.ObservedGeneration == o.t.Generation {
		return report.RestoreFinding{Reason: c.Reason, Message: c.Message}
	}
	return report.RestoreFinding{}
}

func (o observed) losses() (texts []string) {
	topic := o.kafkaTopic()
	if topic == nil {
		return nil
	}
	if undo, undone := o.undo(); undone {
		texts = undo.Losses
	} else if origin, _ := marks.OriginOf(o.state.Image, topic.ID); origin.Deleted {
		texts = []string{"any records that were acknowledged between the recovery point and the deletion (the deleted replicas are gone)"}
	}
	for _, loss := range marks.Losses(o.state.Image) {
		if loss.Topic == topic.ID {
			texts = append(texts, loss.String())
		}
	}
	return texts
}

func lossClause(lost []string) string { return "; it lacks " + nodeapi.JoinRanges(lost) }

func timeOf(ms int64) metav1.Time { return metav1.NewTime(time.UnixMilli(ms).Truncate(time.Second)) }

func sourceText(topic string, status *hwv1alpha1.TopicRestoreStatus) string {
	text := fmt.Sprintf("topic %s as of %s", topic, status.RestorePoint.UTC().Format(time.RFC3339))
	if status.RecoveryPoint == nil {
		return text + ", with an unknown recovery point"
	}
	return text + ", with the recovery point " + status.RecoveryPoint.UTC().Format(time.RFC3339)
}

func groupsText(groups []string) string {
	quoted := slices.Clone(groups)
	for i, group := range groups {
		quoted[i] = fmt.Sprintf("%.60q", group)
	}
	return abbreviate(quoted)
}

// restoreRecheck returns when to read the reports and the request again, or 0.
func restoreRecheck(o observed, next *hwv1alpha1.TopicStatus) time.Duration {
	switch restored := meta.FindStatusCondition(next.Conditions, hwv1alpha1.TopicRestored); {
	case restored == nil || restored.Reason == hwv1alpha1.ReasonNotAccepted || restored.Reason == hwv1alpha1.ReasonTopicExists:
		return 0
	case restored.Status == metav1.ConditionTrue && restoreCompleted(o.t):
		return 0
	case restored.Status == metav1.ConditionTrue, o.groups.pending && o.groups.failure == nil && !o.outranked:
		return groupsRecheck
	}
	return afterRequest
}

func restoreEvents(t *hwv1alpha1.Topic, next *hwv1alpha1.TopicStatus) []report.Event {
	before, after := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicRestored), meta.FindStatusCondition(next.Conditions, hwv1alpha1.TopicRestored)
	if after == nil || before != nil && before.Reason == after.Reason {
		return nil
	}
	event := report.Event{Key: fmt.Sprint(next.TopicID, t.Generation, after.Reason), Message: after.Message}
	switch {
	case after.Reason == hwv1alpha1.ReasonRestoreComplete:
		event.Reason = hwv1alpha1.EventRestoreCompleted
	case after.Reason == hwv1alpha1.ReasonRestoredWithLoss:
		event.Reason, event.Warning = hwv1alpha1.EventRestoredWithLoss, true
	case after.Reason == hwv1alpha1.ReasonNotAccepted || apiview.RestoreAdvances(after.Reason):
		return nil
	default:
		event.Reason, event.Warning = hwv1alpha1.EventRestoreBlocked, true
	}
	return []report.Event{event}
}
