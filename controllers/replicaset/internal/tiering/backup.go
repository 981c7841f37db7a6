package tiering

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// minAdvance limits the status writes for the recovery point, which advances continuously.
	minAdvance = 30 * time.Second
	// reportSlack covers minAdvance, the age of the reports, a failover and the skew between clocks.
	reportSlack = time.Minute
)

func (in Input) backup(available finding) (*hwv1alpha1.BackupStatus, finding) {
	const condition = hwv1alpha1.ReplicaSetBackupCurrent
	interval, status := in.RS.Spec.TieredStorage.BackupInterval(), in.RS.Status.Backup
	if interval == 0 {
		return nil, finding{}
	}
	if !voidsBackup(available) && voidsBackup(in.stored(condition, finding{})) {
		status = nil // The backup that had this recovery point may have been discarded.
	}
	limit, point := in.ageLimit(), timeOf(in.recoveryPointMs())
	current := func(point time.Time) bool { return in.Now.Sub(point) <= limit }
	if point != nil && (status == nil || point.Sub(status.RecoveryPoint.Time) >= max(minAdvance, interval/2) || current(point.Time) && !current(status.RecoveryPoint.Time)) {
		status = &hwv1alpha1.BackupStatus{RecoveryPoint: *point}
	}
	pending := finding{metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "the first backup is not complete yet"}
	before := meta.FindStatusCondition(in.RS.Status.Conditions, condition)
	subject := fmt.Sprintf("the recovery point is more than %s old", limit)
	switch gaps := in.backupGaps(); {
	case voidsBackup(available):
		return status, in.backupObstacle(available)
	case gaps != finding{}:
		return status, gaps
	case status != nil && current(status.RecoveryPoint.Time):
		return status, finding{metav1.ConditionTrue, hwv1alpha1.ReasonUpToDate, fmt.Sprintf("the recovery point is at most %s old", limit)}
	case !in.allAsked() || in.State.Reach == cluster.Starting && in.Now.Sub(in.State.Since) < reportSlack:
		return status, in.stored(condition, pending)
	case status != nil:
	case before == nil || before.Status == metav1.ConditionUnknown && current(before.LastTransitionTime.Time):
		return nil, pending
	default:
		subject = "no backup is complete"
	}
	cause := in.backupObstacle(available)
	cause.message = subject + "; " + cause.message
	return status, in.steady(condition, cause)
}

// ageLimit is how old the recovery point and the newest restore point may be.
func (in Input) ageLimit() time.Duration {
	return 3*in.RS.Spec.TieredStorage.BackupInterval() + reportSlack
}

// voidsBackup reports whether the prefix no longer has what this cluster uploaded, as after it was emptied. An outage
// of the store only lets the recovery point age.
func voidsBackup(f finding) bool {
	return f.reason == hwv1alpha1.ReasonBucketAhead || f.reason == hwv1alpha1.ReasonForeignBucket
}

// backupGaps names the records that the bucket lacks however recent the recovery point is, or returns the zero value.
// A stored finding ends only once every leader has read its manifest.
func (in Input) backupGaps() finding {
	const subject = "the bucket lacks "
	var missing []string
	known := in.State.Image != nil && in.allAsked()
	if known {
		for p := range in.partitions() {
			known = known && (!in.backedUp(p) || p.valid && p.entry.UploadedEnd >= 0)
			if p.entry.Missing != "" && !p.entry.Restoring && !in.restoresAlone(p) {
				missing = append(missing, p.entry.Missing)
			}
		}
	}
	stored := in.stored(hwv1alpha1.ReplicaSetBackupCurrent, finding{})
	switch {
	case len(missing) > 0:
		return failed(hwv1alpha1.ReasonManifestInvalid, "%s%s; see the condition %s of their Partitions",
			subject, nodeapi.JoinRanges(missing), hwv1alpha1.PartitionUploadsCurrent)
	case !known && strings.HasPrefix(stored.message, subject):
		return stored
	}
	return finding{}
}

// recoveryPointMs returns 0 unless the metadata and every partition have one.
func (in Input) recoveryPointMs() int64 {
	if in.State.Image == nil || in.State.Reach != cluster.Following || apiview.AwaitsImport(in.RS, in.State.Image) {
		return 0
	}
	oldest := in.metadataBackupAtMs()
	for p := range in.partitions() {
		if in.backedUp(p) {
			oldest = min(oldest, completeAtMs(p))
		}
	}
	return max(oldest, 0)
}

func (in Input) metadataBackupAtMs() (newest int64) {
	for _, t := range in.Reports {
		if t.Report != nil {
			newest = max(newest, t.Report.MetadataBackupAtMs)
		}
	}
	return newest
}

// backedUp reports whether the recovery point covers a partition. A tenant's client can turn off the uploads of its own topics, which
// must not stop the recovery point of all others. Nor must the restore of a single topic.
func (in Input) backedUp(p partition) bool {
	if in.restoresAlone(p) {
		return false
	}
	if p.valid && !p.entry.Restoring && p.entry.Behind != nil && p.entry.Behind.Reason == nodeapi.CopyDisabled {
		return len(tenancy.NamespacesOf(in.RS, p.topic.Name)) == 0
	}
	return coordinatortopic.Of(p.topic.Name).Backup != coordinatortopic.BackupNothing
}

// restoresAlone reports whether the restore of a single topic is known to be in progress for a partition.
func (in Input) restoresAlone(p partition) bool {
	if !p.single {
		return false
	}
	_, marked := marks.RestoreOf(in.State.Image, p.topic.Name)
	return marked || p.entry.Restoring
}

// completeAtMs is 0 while a restore still needs its source, which a restore of this cluster would not have.
func completeAtMs(p partition) int64 {
	if !p.valid || p.entry.Restoring {
		return 0
	}
	return p.entry.CompleteAtMs
}

// backupObstacle explains what holds the recovery point back: the bucket, or else whichever upload is the oldest.
func (in Input) backupObstacle(available finding) finding {
	const condition = hwv1alpha1.ReplicaSetBackupCurrent
	switch {
	case available.status == metav1.ConditionFalse:
		return failed(available.reason, "see the condition %s", hwv1alpha1.ReplicaSetBucketAvailable)
	case in.State.Image == nil || in.State.Reach != cluster.Following:
		return failed(hwv1alpha1.ReasonMetadataUnavailable, "the metadata quorum has no leader or is unreachable")
	case apiview.AwaitsImport(in.RS, in.State.Image):
		return failed(hwv1alpha1.ReasonRecovering, "see the condition %s", hwv1alpha1.ReplicaSetRestored)
	}
	var oldest partition
	for p := range in.partitions() {
		if in.backedUp(p) && (oldest.topic == nil || completeAtMs(p) < completeAtMs(oldest)) {
			oldest = p
		}
	}
	if oldest.topic == nil || in.metadataBackupAtMs() < completeAtMs(oldest) {
		for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
			if r := in.Reports[id].Report; r != nil {
				if problem, known := reported(condition, fmt.Sprintf("broker %d cannot upload the metadata", id), r.MetadataBackup); known {
					return problem
				}
			}
		}
		return failed(hwv1alpha1.ReasonNotReported, "no broker reports a recent upload of the metadata")
	}
	switch problem, known := reported(condition, oldest.String(), oldest.entry.Behind); {
	case oldest.Leader == ident.NoNode:
		return failed(hwv1alpha1.ReasonNoLeader, "%s has no leader", oldest)
	case !oldest.valid:
		return failed(hwv1alpha1.ReasonNotReported, "broker %d does not report the uploads of %s", oldest.Leader, oldest)
	case known:
		return problem
	case oldest.entry.Restoring:
		return failed(hwv1alpha1.ReasonRecovering, "see the condition %s", hwv1alpha1.ReplicaSetRestored)
	}
	return failed(hwv1alpha1.ReasonBacklog, "the uploads of %s have not caught up", oldest)
}
