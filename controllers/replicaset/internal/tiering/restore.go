package tiering

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func (in Input) restore() (*hwv1alpha1.RestoreStatus, finding) {
	const condition = hwv1alpha1.ReplicaSetRestored
	status := in.restoreStatus()
	if status == nil {
		return nil, finding{}
	}
	pending := failed(hwv1alpha1.ReasonPending, "waiting for the active controller to import the metadata of %s", status.From.Location())
	missing := in.restoreLosses(status.GetMissing())
	if len(missing) > 0 {
		status.Missing = &missing
	}
	var progress finding
	switch {
	case status.CompletedAt != nil:
	case in.State.Image == nil || in.State.Reach != cluster.Following || !in.allAsked():
		progress = in.stored(condition, pending)
	default:
		if _, done := marks.Imported(in.State.Image); done {
			progress = in.dataProgress()
		} else {
			progress = in.importObstacle(pending)
		}
	}
	if progress != (finding{}) {
		return status, cmp.Or(in.Missing.source, progress)
	}
	status.CompletedAt = cmp.Or(status.CompletedAt, new(in.Timestamp()))
	reason, outcome := hwv1alpha1.ReasonRestoreComplete, "which the cluster no longer reads"
	if len(missing) > 0 {
		reason, outcome = hwv1alpha1.ReasonRestoredWithLoss, "without "+nodeapi.JoinRanges(missing)
	}
	message := fmt.Sprintf("restored %s from %s, %s", restoredState(status), status.From.Location(), outcome)
	if status.RecoveryPoint != nil {
		message = "the recovery point is " + timeText(status.RecoveryPoint) + "; " + message
	}
	if status.RestorePoint == nil {
		// The current backup follows DeleteRecords and retention within seconds, whatever its recovery point.
		message += "; records that the source deleted, even after that time, are only in its restore points (restore.at)"
	}
	if stored := in.stored(condition, finding{}); in.State.Image == nil && stored.reason == reason {
		return status, stored // Only the metadata has the read-only topics.
	}
	return status, finding{metav1.ConditionTrue, reason, message + in.deletedTopics() + in.readOnlyCopies()}
}

// deletedTopics returns a clause about the source's recent deletions, or "". They can be later than the recovery point.
func (in Input) deletedTopics() string {
	progress, _ := in.importProgress()
	deleted := progress.Source.Deleted
	if deleted.Count == 0 {
		return ""
	}
	var others string
	if deleted.Count > 1 {
		others = fmt.Sprintf(", and %d more before it", deleted.Count-1)
	}
	return fmt.Sprintf("; it lacks topic %s, which was deleted at %s%s: if you need that, restore it with a Topic's restore.from before you delete the source",
		deleted.Last, timeText(timeOf(deleted.LastAtMs)), others)
}

// readOnlyCopies returns a clause about the restored topics that Mirrors have yet to promote, or "".
func (in Input) readOnlyCopies() string {
	if in.State.Image == nil {
		return ""
	}
	var mirrors []string
	for topic := range in.State.Image.Topics() {
		if link := mirrorlink.Of(in.State.Image, topic.Name); link.ReadOnly() && marks.WasRestored(in.State.Image, topic.Name) {
			mirrors = append(mirrors, link.Mirror)
		}
	}
	if len(mirrors) == 0 {
		return ""
	}
	slices.Sort(mirrors)
	return fmt.Sprintf("; the topics that were copies stay read-only until a Mirror with its former name (%s) promotes them", nodeapi.JoinRanges(slices.Compact(mirrors)))
}

// ignoredRestoreEdits describes how spec.tieredStorage.restore differs from what has been imported. The schema rejects
// most changes of the time, but not one that races with the import.
func (in Input) ignoredRestoreEdits() (texts []string) {
	spec, restore := in.RS.Spec.TieredStorage, in.RS.Status.Restore
	if spec.Source() == nil || restore == nil || restore.BackupTime == nil {
		return nil
	}
	const remedy = "has no effect: revert it, and restore another source into a new ReplicaSet"
	if used := restore.From.Location(); spec.Source().Location() != used {
		texts = append(texts, fmt.Sprintf("the restore has imported the metadata of %s, so spec.tieredStorage.restore.from %s", used, remedy))
	}
	if at, used := spec.Restore.At, restore.RestorePoint; (at == nil) != (used == nil) || at.Before(used) {
		texts = append(texts, fmt.Sprintf("the restore has imported %s, so spec.tieredStorage.restore.at %s", restoredState(restore), remedy))
	}
	return texts
}

// restoredState names what a restore has imported.
func restoredState(status *hwv1alpha1.RestoreStatus) string {
	if status.RestorePoint != nil {
		return "the restore point of " + timeText(status.RestorePoint)
	}
	return "the backup of " + timeText(status.BackupTime)
}

// restoreLosses adds those in the metadata and in the brokers' reports, because either can show progress first.
func (in Input) restoreLosses(known []string) []string {
	if in.State.Image != nil {
		for _, loss := range marks.ClusterLosses(in.State.Image) {
			known = append(known, loss.String())
		}
	}
	for _, t := range in.Reports {
		if t.Report != nil {
			known = append(known, t.Report.RestoreLosses...)
		}
	}
	slices.Sort(known)
	known = slices.Compact(known)
	return known[:min(len(known), marks.MaxLosses)]
}

// restoreStatus returns a new value, or nil if there is no restore or it has been cancelled.
func (in Input) restoreStatus() *hwv1alpha1.RestoreStatus {
	status := cmp.Or(in.RS.Status.Restore.DeepCopy(), &hwv1alpha1.RestoreStatus{})
	from := specs.RestoreSource(in.RS)
	if status.BackupTime == nil {
		// A pod can still import from a source that has left the spec.
		for _, id := range in.PodIDs() {
			given, _ := specs.TieringOf(in.Pods[id])
			from = cmp.Or(from, given.Source)
		}
		if progress, started := in.importProgress(); started {
			active, _ := specs.TieringOf(in.Pods[int32(in.State.Leader)])
			from = cmp.Or(active.Source, from)
			status.BackupTime = new(metav1.NewTime(time.UnixMilli(progress.Source.AtMs).Truncate(time.Second)))
			status.RestorePoint, status.RecoveryPoint = timeOf(progress.Source.PointAtMs), timeOf(progress.Source.RecoveryPointMs)
		}
	}
	switch {
	case from != nil:
		status.From = *from
	case in.RS.Status.Restore == nil, status.BackupTime == nil && in.Confirmed():
		return nil
	}
	return status
}

func (in Input) importProgress() (marks.RestoreProgress, bool) {
	if in.State.Image == nil {
		return marks.RestoreProgress{}, false
	}
	return marks.RestoreStarted(in.State.Image)
}

// unrestoredTopics omits those that are restored by themselves.
func (in Input) unrestoredTopics() (n int) {
	if in.State.Image == nil {
		return 0
	}
	for id := range marks.RestoreMarked(in.State.Image) {
		_, exists := in.State.Image.TopicByID(id)
		if _, single := marks.OriginOf(in.State.Image, id); exists && !single {
			n++
		}
	}
	return n
}

func (in Input) importObstacle(pending finding) finding {
	given, _ := specs.TieringOf(in.Pods[int32(in.State.Leader)])
	r, wanted := in.Reports[in.State.Leader].Report, specs.RestoreSource(in.RS)
	switch {
	case wanted == nil:
		return failed(hwv1alpha1.ReasonPending, "the restore is cancelled once all nodes have restarted")
	case r == nil || r.Restore == nil || given.Source == nil || given.Source.Location() != wanted.Location(),
		given.AtMs != specs.RestoreAtMs(in.RS):
		return pending
	}
	if problem, known := reported(hwv1alpha1.ReplicaSetRestored, "cannot import the metadata of "+wanted.Location(), r.Restore); known {
		return problem
	}
	return failed(hwv1alpha1.ReasonPending, "%s: %s", r.Restore.Reason, r.Restore.Message)
}

// dataProgress returns the zero value once no partition needs the source. It omits the topics that are restored by themselves.
func (in Input) dataProgress() finding {
	topics := report.RestoredTopics{
		Kind: hwv1alpha1.KindReplicaSet, Image: in.State.Image, Report: func(leader ident.NodeID) cluster.NodeTiering { return in.Reports[leader] },
	}
	for topic := range in.State.Image.Topics() {
		if _, single := marks.OriginOf(in.State.Image, topic.ID); !single {
			topics.Sorted = append(topics.Sorted, topic)
		}
	}
	slices.SortFunc(topics.Sorted, func(a, b *metadata.Topic) int { return cmp.Compare(a.Name, b.Name) })
	stored := in.stored(hwv1alpha1.ReplicaSetRestored, finding{})
	if found := topics.Remaining(report.RestoreFinding{Reason: stored.reason, Message: stored.message}); found.Reason != "" {
		return failed(found.Reason, "%s", found.Message)
	}
	return finding{}
}
