package tiering

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/kafka/restoremark"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/operator/apiview"
	"github.com/highwater-io/highwater/pkg/ident"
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
		if _, done := restoremark.Imported(in.State.Image); done {
			progress = cmp.Or(in.sourceGaps(), in.steady(condition, in.dataProgress()))
		} else {
			progress = in.importObstacle(pending)
		}
	}
	if progress != (finding{}) {
		return status, cmp.Or(in.Missing.source, progress)
	}
	status.CompletedAt = cmp.Or(status.CompletedAt, new(in.Timestamp()))
	reason, outcome := hwv1alpha1.ReasonRestoreComplete, "which is no longer needed"
	if len(missing) > 0 {
		reason, outcome = hwv1alpha1.ReasonRestoredWithLoss, "without "+nodeapi.JoinRanges(missing)
	}
	message := fmt.Sprintf("restored %s from %s, %s", restoredState(status), status.From.Location(), outcome)
	if status.RecoveryPoint != nil {
		message = "the recovery point is " + timeText(status.RecoveryPoint) + "; " + message
	}
	if in.RS.Spec.TieredStorage.Source() != nil {
		message += "; restored principals keep their access without a User until spec.tieredStorage.restore is removed"
	}
	return status, finding{metav1.ConditionTrue, reason, message}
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
		for _, loss := range restoremark.ClusterLosses(in.State.Image) {
			known = append(known, loss.Text)
		}
	}
	for _, t := range in.Reports {
		if t.Report != nil {
			known = append(known, t.Report.RestoreLosses...)
		}
	}
	slices.Sort(known)
	known = slices.Compact(known)
	return known[:min(len(known), restoremark.MaxLosses)]
}

// sourceGaps names the records that the restore is waiting for, or returns the zero value.
func (in Input) sourceGaps() (gaps finding) {
	var others []string
	for p := range in.partitions() {
		switch behind := p.entry.Behind; {
		case p.single || behind == nil || behind.Reason != nodeapi.BackupInvalid || p.entry.Missing == "":
		case gaps == finding{}:
			gaps = failed(hwv1alpha1.ReasonBackupInvalid, "%s", behind.Message)
		default:
			others = append(others, p.entry.Missing)
		}
	}
	if len(others) > 0 {
		gaps.message += "; it also lacks " + nodeapi.JoinRanges(others)
	}
	return gaps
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

func (in Input) importProgress() (restoremark.Progress, bool) {
	if in.State.Image == nil {
		return restoremark.Progress{}, false
	}
	return restoremark.Started(in.State.Image)
}

// unrestoredTopics omits those that are restored by themselves.
func (in Input) unrestoredTopics() (n int) {
	if in.State.Image == nil {
		return 0
	}
	for id := range restoremark.Marked(in.State.Image) {
		_, exists := in.State.Image.TopicByID(id)
		if _, single := restoremark.OriginOf(in.State.Image, id); exists && !single {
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

// dataProgress returns the zero value once no partition needs the source.
func (in Input) dataProgress() finding {
	var total, recovering, copying int
	var obstacle finding
	var detail string
	for p := range in.partitions() {
		if p.single {
			continue
		}
		total++
		switch {
		case cluster.AwaitsRestore(in.State.Image, ident.TopicPartition{Topic: p.topic.ID, Index: p.index}):
			recovering++
		case in.mayNeedSource(p), in.lacksCopies(p):
			copying++
		default:
			continue
		}
		switch problem, known := reported(hwv1alpha1.ReplicaSetRestored, p.String(), p.entry.Behind); {
		case known && problem.reason != hwv1alpha1.ReasonRecovering:
			obstacle = cmp.Or(obstacle, problem)
		case p.Leader == ident.NoNode:
			detail = cmp.Or(detail, fmt.Sprintf("; %s has no leader", p))
		case known && p.entry.Behind.Retrying:
			detail = cmp.Or(detail, "; "+problem.message)
		}
	}
	// Steps of 10% limit the status writes.
	percent := func(remaining int) int { return (total - remaining) * 10 / max(total, 1) * 10 }
	switch {
	case obstacle != finding{}:
		return obstacle
	case recovering > 0:
		return failed(hwv1alpha1.ReasonRecovering, "%d%% of %d partitions have their records%s", percent(recovering), total, detail)
	case copying > 0:
		return failed(hwv1alpha1.ReasonCopying, "all %d partitions have their records, and %d%% no longer need the source%s", total, percent(copying), detail)
	case in.unrestoredTopics() > 0:
		return failed(hwv1alpha1.ReasonCopying, "all %d partitions have their records; waiting until each replicated one has a second in-sync replica", total)
	}
	return finding{}
}

// mayNeedSource is true in doubt, because a complete restore invites the deletion of the source. A tiered partition copies after
// its topic has lost the mark.
func (in Input) mayNeedSource(p partition) bool {
	if p.valid {
		return p.entry.MayNeedSource()
	}
	return apiview.Tiered(in.State.Image, p.topic.Name)
}

// lacksCopies reports whether the source may have the only other copy of an untiered partition, which its leader alone downloads.
func (in Input) lacksCopies(p partition) bool {
	return len(p.ISR) < len(p.Replicas) && p.entry.CompleteAtMs <= 0 && !apiview.Tiered(in.State.Image, p.topic.Name)
}
