package cluster

import (
	"context"
	"reflect"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	tieringInterval = 5 * time.Second
	// requestInterval replaces it for up to requestPatience while a requested restore point is pending. That takes 2 rounds
	// of reports: one that confirms the uploads, and one that has the point.
	requestInterval = 200 * time.Millisecond
	requestPatience = 15 * time.Second
	// The interval grows to 1/requestBackoff of the request's age, because each report causes a reconciliation.
	requestBackoff = 4
)

// NodeTiering is the result of the last request for a node's tiering report. Do not modify it.
type NodeTiering struct {
	// Pod is the one that was asked.
	Pod types.UID
	// Report is nil if the node did not respond. Its partitions are in Partitions instead.
	Report     *nodeapi.TieringReport
	Partitions map[ident.TopicPartition]nodeapi.TieredPartition
}

// NewNodeTiering indexes a report, which may be nil.
func NewNodeTiering(pod types.UID, report *nodeapi.TieringReport) NodeTiering {
	t := NodeTiering{Pod: pod}
	if report != nil {
		t.Report, t.Partitions = new(*report), make(map[ident.TopicPartition]nodeapi.TieredPartition, len(report.Partitions))
		t.Report.Partitions = nil
		for _, p := range report.Partitions {
			t.Partitions[ident.TopicPartition{Topic: p.TopicID, Index: p.Index}] = p
		}
	}
	return t
}

// Of returns the entry of a partition that the node leads. That of another leader epoch may describe another log.
func (t NodeTiering) Of(id ident.TopicPartition, partition *metadata.Partition) (nodeapi.TieredPartition, bool) {
	if p, found := t.Partitions[id]; found && p.LeaderEpoch == partition.LeaderEpoch {
		return p, true
	}
	return nodeapi.TieredPartition{}, false
}

// reasons returns what in the report can change a condition of the ReplicaSet before its next periodic reconciliation.
func (t NodeTiering) reasons() []any {
	if t.Report == nil {
		return []any{t.Pod}
	}
	all := []any{t.Pod, t.Report.Checked, reasonOf(t.Report.Bucket), reasonOf(t.Report.MetadataBackup), reasonOf(t.Report.Restore)}
	if points := t.Report.RestorePoints; points != nil {
		all = append(all, points.Count > 0, points.Requested, points.Damaged, points.Erased, reasonOf(points.Problem))
	}
	return all
}

func reasonOf(problem *nodeapi.TieringProblem) string {
	if problem == nil {
		return ""
	}
	return problem.Reason
}

// SetTiering replaces a node's report. It returns whether the node's own findings changed, and the partitions whose
// entries are new or have another reason. Offsets, times and messages change with most reports and do not count.
func (b *FactBook) SetTiering(node ident.NodeID, t NodeTiering) (nodeChanged bool, changed []ident.TopicPartition) {
	b.mu.Lock()
	before := b.tiering[node]
	b.tiering[node] = t
	b.mu.Unlock()
	for id, p := range t.Partitions {
		if was, known := before.Partitions[id]; !known || was.LeaderEpoch != p.LeaderEpoch || reasonOf(was.Behind) != reasonOf(p.Behind) {
			changed = append(changed, id)
		}
	}
	for id, was := range before.Partitions {
		if _, remains := t.Partitions[id]; !remains && was.Behind != nil {
			changed = append(changed, id)
		}
	}
	return !reflect.DeepEqual(before.reasons(), t.reasons()), changed
}

// Tiering returns a node's report. It is zero until the node has been asked.
func (b *FactBook) Tiering(node ident.NodeID) NodeTiering {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.tiering[node]
}

// removeClockLead converts the times that determine the recovery point to the operator's clock, if the node's is ahead.
// They would otherwise cover records that are not uploaded yet. A clock that is behind only delays the recovery point.
func removeClockLead(report *nodeapi.TieringReport, received time.Time) {
	lead := max(report.NowMs-received.UnixMilli(), 0)
	report.MetadataBackupAtMs = max(report.MetadataBackupAtMs-lead, 0)
	for i := range report.Partitions {
		p := &report.Partitions[i]
		p.CompleteAtMs = max(p.CompleteAtMs-lead, 0)
	}
}

// pollTiering reads a node's report, and returns requestInterval before the next one is due.
func (l *live) pollTiering(ctx context.Context, n *watchedNode) {
	l.readTiering(ctx, n)
	read := time.Now()
	// The only error is the timeout.
	_ = wait.PollUntilContextTimeout(ctx, requestInterval, tieringInterval-requestInterval, true, func(context.Context) (bool, error) {
		now := time.Now()
		return l.awaitsRestorePoint(now) && now.Sub(read)+requestInterval >= requestAge(l.State().Image, now)/requestBackoff, nil
	})
}

// awaitsRestorePoint reports whether the metadata has a recent request for a restore point that no node has reported yet.
func (l *live) awaitsRestorePoint(now time.Time) bool {
	image := l.State().Image
	if image == nil {
		return false
	}
	age := requestAge(image, now)
	return age >= 0 && age < requestPatience && !l.facts.hasRequestedPoint(marks.BackupRequestOf(image).AtMs)
}

// requestAge returns the time since the last request for a restore point, or 0 without an image.
func requestAge(image *metadata.Image, now time.Time) time.Duration {
	if image == nil {
		return 0
	}
	return now.Sub(time.UnixMilli(marks.BackupRequestOf(image).CompleteByMs))
}

func (b *FactBook) hasRequestedPoint(requestedAtMs int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range b.tiering {
		if t.Report != nil && t.Report.RestorePoints != nil {
			if point := t.Report.RestorePoints.Requested; point != nil && point.RequestedAtMs == requestedAtMs {
				return true
			}
		}
	}
	return false
}

// readTiering skips a node without a bucket.
func (l *live) readTiering(ctx context.Context, n *watchedNode) {
	l.mu.Lock()
	pod := n.tieringPod
	l.mu.Unlock()
	if pod == "" {
		return
	}
	report := &nodeapi.TieringReport{}
	if n.get(ctx, tieringRoute, nil, report) != nil {
		report = nil
	} else {
		removeClockLead(report, time.Now())
	}
	if ctx.Err() != nil { // The pod has been replaced.
		return
	}
	nodeChanged, changed := l.facts.SetTiering(n.id, NewNodeTiering(pod, report))
	if refs := refsOf(l.State().Image, changed); nodeChanged || len(refs) > 0 || l.awaitsRestorePoint(time.Now()) {
		l.notify(Change{ReplicaSet: l.replicaSet, Single: refs})
	}
}
