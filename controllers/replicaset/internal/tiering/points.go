package tiering

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// andDamage separates, in a message, the damage from a problem with new restore points.
const andDamage = "; in addition, "

// points is what is known of the restore points.
type points struct {
	Input
	// keeper is the report of the broker that maintains them. It is zero without one.
	keeper nodeapi.RestorePointReport
	// recorded is zero while the metadata is unknown.
	recorded marks.Backup
}

func (in Input) points() points {
	p := points{Input: in}
	// Of 2 keepers, the deposed one has the older list.
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(in.Reports))) {
		if r := in.Reports[id].Report; r != nil && r.RestorePoints != nil && r.RestorePoints.Sequence >= p.keeper.Sequence {
			p.keeper = *r.RestorePoints
		}
	}
	if in.State.Image != nil {
		p.recorded = marks.BackupOf(in.State.Image)
	}
	return p
}

func (p points) listed() bool { return p.keeper.Sequence > 0 && p.allAsked() }

func (p points) status() *hwv1alpha1.RestorePointsStatus {
	stored, keeper := p.RS.Status.RestorePoints, p.keeper
	switch {
	case !p.listed() && stored != nil && p.RS.Status.ObservedGeneration != p.RS.Generation:
		unconfirmed := *stored
		unconfirmed.Erased = nil // The edit may have raised their times.
		return &unconfirmed
	case !p.listed():
		return stored
	case keeper.Oldest == nil || keeper.Newest == nil:
		return nil
	}
	next := &hwv1alpha1.RestorePointsStatus{
		Count: int32(keeper.Count), Damaged: int32(keeper.Damaged), //nolint:gosec // Thinning leaves hundreds.
		Oldest: *timeOf(keeper.Oldest.AtMs), Newest: *timeOf(keeper.Newest.AtMs), Erased: p.erased(),
	}
	switch at := backupSpec(p.RS).RequestedAt; {
	case at == nil:
	case keeper.Requested != nil && keeper.Requested.RequestedAtMs == requestID(at):
		next.Requested, next.RequestedAt = timeOf(keeper.Requested.AtMs), at
	case fulfilled(at, stored): // It has expired since.
		next.Requested, next.RequestedAt = stored.Requested, at
	}
	if stored != nil && p.Now.Sub(stored.Newest.Time) < minAdvance {
		paced := *next
		paced.Count, paced.Oldest, paced.Newest = stored.Count, stored.Oldest, stored.Newest
		if equality.Semantic.DeepEqual(&paced, stored) {
			return stored
		}
	}
	return next
}

func fulfilled(requestedAt *metav1.Time, status *hwv1alpha1.RestorePointsStatus) bool {
	return status != nil && requestedAt.Equal(status.RequestedAt)
}

// erased omits a topic for which the keeper has confirmed only an earlier time than the spec's. It omits all while the
// keeper's clock is ahead, because its latest restore points then escape an erasure that should select them.
func (p points) erased() (topics []string) {
	if p.keeper.Newest.BeganAtMs > p.Now.Add(apiview.MaxRequestLead).UnixMilli() {
		return nil
	}
	for _, e := range erasures(p.RS) {
		if beforeMs, confirmed := p.keeper.Erased[e.Topic]; confirmed && beforeMs >= e.BeforeMs {
			topics = append(topics, e.Topic)
		}
	}
	return topics
}

// requestAge returns for how long the requested restore point has been due, if it has yet to be created.
func (p points) requestAge(status *hwv1alpha1.RestorePointsStatus) (age time.Duration, pending bool) {
	at, request := backupSpec(p.RS).RequestedAt, p.recorded.Request
	if at == nil || request.AtMs != requestID(at) || fulfilled(at, status) {
		return 0, false
	}
	if oldest := p.keeper.Oldest; oldest != nil && oldest.RecoveryPointMs >= request.CompleteByMs {
		return 0, false // It has expired, and the status that had it was lost.
	}
	return p.Now.Sub(time.UnixMilli(request.CompleteByMs)), true
}

// validity is the condition RestorePointsValid. A problem with new restore points determines the reason, because damage
// can last until a restore point expires.
func (p points) validity(status *hwv1alpha1.RestorePointsStatus, available finding) finding {
	keeps := p.keeps()
	if !keeps && status == nil {
		return finding{}
	}
	pending := finding{metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "waiting for a new restore point"}
	stored := p.stored(hwv1alpha1.ReplicaSetRestorePointsValid, pending)
	if !p.allAsked() || p.State.Reach == cluster.Starting && p.Now.Sub(p.State.Since) < reportSlack {
		return stored
	}
	cause, damage := p.creationProblem(status, available, stored), p.damage(status)
	// A node's details change with most reports.
	if subject, _, _ := strings.Cut(cause.message, ": "); cause.reason == stored.reason && strings.HasPrefix(stored.message, subject+": ") {
		cause.message, _, _ = strings.Cut(stored.message, andDamage)
	}
	switch {
	case cause != finding{} && damage != finding{}:
		cause.message += andDamage + damage.message
		return cause
	case cause != finding{}:
		return cause
	case !p.listed() && stored.status == metav1.ConditionFalse && status != nil: // The keeper is changing.
		return stored
	case damage != finding{}:
		return damage
	case keeps && p.stale(status):
		return pending
	case !keeps:
		return finding{metav1.ConditionTrue, hwv1alpha1.ReasonRestorePointsIntact,
			"no restore point is known to lack an object; no new one is created, because backup.keep is None"}
	}
	return finding{metav1.ConditionTrue, hwv1alpha1.ReasonRestorePointsIntact,
		fmt.Sprintf("no restore point is known to lack an object, and the newest is at most %s old", p.ageLimit())}
}

func (p points) stale(status *hwv1alpha1.RestorePointsStatus) bool {
	return status == nil || p.Now.Sub(status.Newest.Time) > p.ageLimit()
}

// creationProblem returns the zero value unless new restore points are missing or incomplete.
func (p points) creationProblem(status *hwv1alpha1.RestorePointsStatus, available, stored finding) finding {
	newestPod, allKeep := p.keepers()
	age, requested := p.requestAge(status)
	// The first restore point after a rolling update or hibernation has the full time.
	due := stored.status != metav1.ConditionUnknown || p.Now.Sub(newestPod) > p.ageLimit()
	switch newest := p.keeper.Newest; {
	case allKeep && due && p.stale(status):
		return failed(hwv1alpha1.ReasonRestorePointsOverdue, "no restore point was created in the last %s; %s",
			p.ageLimit(), p.keeperObstacle(available))
	case requested && age > reportSlack:
		return failed(hwv1alpha1.ReasonRequestDelayed, "the restore point that backup.requestedAt requests is not complete; %s",
			p.requestObstacle(available, allKeep))
	case p.keeper.Problem != nil:
		return failed(hwv1alpha1.ReasonRestorePointsFailing, "%s", p.keeperObstacle(available))
	case newest != nil && newest.Omitted != "":
		return failed(hwv1alpha1.ReasonRestorePointIncomplete, "the newest restore point omits %s%s", newest.Omitted, p.restoreHint())
	}
	return finding{}
}

// restoreHint names the topics that restore points omit until their own restore ends. One whose Topic was deleted has no
// other status.
func (p points) restoreHint() string {
	image := p.State.Image
	if image == nil {
		return ""
	}
	var names []string
	for id := range marks.RestoreMarked(image) {
		topic, exists := image.TopicByID(id)
		if _, single := marks.OriginOf(image, id); exists && single {
			names = append(names, topic.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf("; the restore of %s has not ended, see its Topic's condition Restored. "+
		"If you have deleted that Topic to abort the restore, delete the topic with kafka-topics --delete", nodeapi.JoinRanges(names))
}

// keeps reports whether new restore points are expected.
func (p points) keeps() bool { return p.RS.Spec.TieredStorage.BackupKeep() > 0 }

func (p points) createsPoints(broker int32) bool {
	given, _ := specs.TieringOf(p.Pods[broker])
	report := p.Reports[ident.NodeID(broker)].Report
	return given.KeepMillis > 0 || report != nil && report.CreatesPoints
}

// keepers reports whether the spec and every broker have backup.keep, and when the last of their pods was created.
func (p points) keepers() (newestPod time.Time, allKeep bool) {
	allKeep = p.keeps()
	for _, id := range p.BrokerIDs() {
		if pod := p.Pods[id]; pod != nil {
			if allKeep = allKeep && p.createsPoints(id); pod.CreationTimestamp.After(newestPod) {
				newestPod = pod.CreationTimestamp.Time
			}
		}
	}
	return newestPod, allKeep
}

func (p points) keeperObstacle(available finding) string {
	switch problem := p.keeper.Problem; {
	case problem != nil:
		return fmt.Sprintf("the last attempt to create or check restore points has failed (%s): %s", problem.Reason, problem.Message)
	case available.status == metav1.ConditionFalse:
		return "see the condition " + hwv1alpha1.ReplicaSetBucketAvailable
	case !p.listed():
		return "no broker reports the restore points"
	}
	return "check the log of the unfenced broker with the lowest ID"
}

func (p points) requestObstacle(available finding, allKeep bool) string {
	switch {
	case !allKeep:
		return "not all brokers create restore points yet"
	case p.recorded.RecoveryPointMs >= p.recorded.Request.CompleteByMs:
		return p.keeperObstacle(available)
	}
	return cmp.Or(p.backupGaps(), p.backupObstacle(available)).message
}

func (p points) damage(status *hwv1alpha1.RestorePointsStatus) finding {
	if status == nil || status.Damaged == 0 {
		return finding{}
	}
	f := failed(hwv1alpha1.ReasonRestorePointDamaged, "objects are missing or corrupt in %d of the restore points", status.Damaged)
	if newest := p.keeper.NewestDamaged; newest != nil {
		f.message += fmt.Sprintf(", such as that of %s: %s", timeText(timeOf(newest.AtMs)), newest.Damage)
	}
	return f
}

// recheck returns when the next recovery point is to be recorded for the restore points, or 0 without backup.keep.
func (p points) recheck(status *hwv1alpha1.RestorePointsStatus) time.Duration {
	spec := p.RS.Spec.TieredStorage
	switch age, requested := p.requestAge(status); {
	case !p.keeps():
		return 0
	case requested && age > reportSlack:
		return activeRecheck
	case requested && age > -steadyRecheck:
		return requestRecheck
	}
	return max(spec.BackupInterval()/2, activeRecheck)
}

// timeOf has the precision that the API server stores. It returns nil for an unknown time.
func timeOf(ms int64) *metav1.Time {
	if ms == 0 {
		return nil
	}
	return new(metav1.NewTime(time.UnixMilli(ms).Truncate(time.Second)))
}

func timeText(t *metav1.Time) string { return t.UTC().Format(time.RFC3339) }
