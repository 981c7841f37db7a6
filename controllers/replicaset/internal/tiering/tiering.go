package tiering

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The reports change continuously without a notification, and the referenced objects are not watched.
const (
	steadyRecheck  = 15 * time.Second
	activeRecheck  = 5 * time.Second
	requestRecheck = 2 * time.Second
)

// Result has the fields and conditions of the status.
type Result struct {
	Bucket  *hwv1alpha1.Bucket
	Backup  *hwv1alpha1.BackupStatus
	Restore *hwv1alpha1.RestoreStatus
	Points  *hwv1alpha1.RestorePointsStatus
	// Marks is for Record.
	Marks Marks
	// Held is the bucket that new pods get instead of the spec's, while running pods may have verified it unobserved.
	Held *hwv1alpha1.Bucket
	// Skipped describes the parts of the spec that are not in force.
	Skipped []string
	// Recheck is when to evaluate again, or 0 without a bucket and during hibernation.
	Recheck time.Duration

	available, current, restored, valid, relaying, ready finding
}

// finding is the value of a condition. The zero value omits it.
type finding struct {
	status          metav1.ConditionStatus
	reason, message string
}

func failed(reason, format string, args ...any) finding {
	return finding{metav1.ConditionFalse, reason, fmt.Sprintf(format, args...)}
}

// reported returns a node's problem, or false if this release does not have its reason for the condition.
func reported(condition, subject string, problem *nodeapi.TieringProblem) (finding, bool) {
	if problem == nil {
		return finding{}, false
	}
	row := hwv1alpha1.ConditionRow{Kind: hwv1alpha1.KindReplicaSet, Type: condition, Status: metav1.ConditionFalse, Reason: problem.Reason}
	return failed(problem.Reason, "%s: %s", subject, problem.Message), slices.Contains(hwv1alpha1.ConditionTable, row)
}

// Pods returns the pods whose reports are needed, or nil.
func Pods(snap observed.Snapshot) (pods map[ident.NodeID]types.UID) {
	for _, node := range snap.Nodes {
		if _, has := specs.TieringOf(snap.Pods[node.ID]); has {
			if pods == nil {
				pods = map[ident.NodeID]types.UID{}
			}
			pods[ident.NodeID(node.ID)] = snap.Pods[node.ID].UID
		}
	}
	return pods
}

// Reports returns the reports of the current pods. A pod that has not been asked yet has no entry.
func Reports(snap observed.Snapshot) map[ident.NodeID]cluster.NodeTiering {
	if snap.Book == nil {
		return nil
	}
	reports := map[ident.NodeID]cluster.NodeTiering{}
	for node, pod := range Pods(snap) {
		if t := snap.Book.Tiering(node); t.Pod == pod {
			reports[node] = t
		}
	}
	return reports
}

// Input is what Evaluate depends on.
type Input struct {
	observed.Snapshot
	Reports map[ident.NodeID]cluster.NodeTiering
	Missing Missing
}

// Evaluate is pure. What is not known now keeps its stored value.
func Evaluate(in Input) (r Result) {
	// The stages below read the fields that those before them have decided.
	staged := *in.RS
	in.RS = &staged
	r.Bucket = in.ownedBucket()
	staged.Status.Bucket = r.Bucket
	if specs.Bucket(in.RS) == nil && len(Pods(in.Snapshot)) == 0 {
		// The undo of a deletion needs the marks without a bucket too.
		return Result{Marks: in.points().marks(finding{}), relaying: in.relaying()}
	}
	r.Held, r.available, r.relaying = in.heldBucket(), in.availability(), in.relaying()
	r.Restore, r.restored = in.restore()
	staged.Status.Restore = r.Restore
	r.Backup, r.current = in.backup(r.available)
	points := in.points()
	r.Points = points.status()
	r.valid, r.Marks = points.validity(r.Points, r.available), points.marks(r.available)
	staged.Status.RestorePoints = r.Points
	r.Skipped, r.ready = in.skipped(), in.readiness(r.available)
	switch {
	case in.RS.Spec.Hibernate && len(in.Pods) == 0:
	case r.restored.status == metav1.ConditionFalse || r.current.status == metav1.ConditionUnknown:
		r.Recheck = findings.Earliest(activeRecheck, points.recheck(r.Points))
	default:
		r.Recheck = findings.Earliest(steadyRecheck, points.recheck(r.Points))
	}
	return r
}

// Apply returns rs with the fields from which package specs decides what pods get. It does not modify rs.
func (r Result) Apply(rs *resolved.ReplicaSet) *resolved.ReplicaSet {
	staged := *rs
	staged.Status.Bucket, staged.Status.Restore = r.Bucket, r.Restore
	return &staged
}

// NotReady returns why the bucket keeps a new cluster from being ready. The reason is "" if it does not.
func (r Result) NotReady() (reason, message string) { return r.ready.reason, r.ready.message }

// SetConditions sets or omits the 5 conditions.
func (r Result) SetConditions(c *report.Conditions, hibernated bool) {
	for condition, f := range map[string]finding{
		hwv1alpha1.ReplicaSetBucketAvailable: r.available, hwv1alpha1.ReplicaSetBackupCurrent: r.current, hwv1alpha1.ReplicaSetRestored: r.restored,
		hwv1alpha1.ReplicaSetRestorePointsValid: r.valid, hwv1alpha1.ReplicaSetRelaying: r.relaying,
	} {
		switch {
		case f == finding{}:
			c.Omit(condition)
		case hibernated && condition != hwv1alpha1.ReplicaSetRestored:
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonHibernated, "all pods are stopped")
		default:
			c.Set(condition, f.status, f.reason, f.message)
		}
	}
}

func (in Input) skipped() (texts []string) {
	spec, status := in.RS.Spec.TieredStorage, &in.RS.Status
	if owned := status.Bucket; owned != nil && (spec == nil || spec.Location() != owned.Location()) {
		texts = append(texts, fmt.Sprintf("the cluster already owns %s and keeps it: set spec.tieredStorage to the values in status.bucket", owned.Location()))
	}
	texts = append(texts, in.ignoredRestoreEdits()...)
	if at := backupSpec(in.RS).RequestedAt; at != nil && spec.BackupKeep() == 0 && !fulfilled(at, status.RestorePoints) {
		texts = append(texts, "spec.tieredStorage.backup.requestedAt creates no restore point with keep: None; remove one of them")
	}
	if n := in.unrestoredTopics(); n > 0 && status.Restore == nil {
		texts = append(texts, fmt.Sprintf("%d topics need the source of their restore: recreate the ReplicaSet on its volumes with spec.tieredStorage.restore", n))
	}
	return texts
}

// stored returns a condition of the stored status, or fallback.
func (in Input) stored(condition string, fallback finding) finding {
	if c := meta.FindStatusCondition(in.RS.Status.Conditions, condition); c != nil && c.Reason != hwv1alpha1.ReasonHibernated {
		return finding{c.Status, c.Reason, c.Message}
	}
	return fallback
}

// steady keeps the stored message while the reason and the subject stay. A node's details change with most reports.
func (in Input) steady(condition string, next finding) finding {
	before := in.stored(condition, finding{})
	if subject, _, _ := strings.Cut(next.message, ": "); before.reason == next.reason && strings.HasPrefix(before.message, subject+": ") {
		return before
	}
	return next
}

// allAsked is false for a few seconds after the operator or a pod has started.
func (in Input) allAsked() bool { return len(in.Reports) == len(Pods(in.Snapshot)) }

// partition is a partition with its leader's view of it.
type partition struct {
	*metadata.Partition
	topic *metadata.Topic
	index int32
	// entry is valid if the current leader has reported it in the current leader epoch.
	entry nodeapi.TieredPartition
	valid bool
	// single is set if the topic was restored by itself, instead of with the cluster.
	single bool
}

func (p partition) String() string { return fmt.Sprintf("partition %s-%d", p.topic.Name, p.index) }

// partitions iterates in the order of the topics' names, so that a message names the same partition each time.
func (in Input) partitions() iter.Seq[partition] {
	return func(yield func(partition) bool) {
		for _, topic := range slices.SortedFunc(in.State.Image.Topics(), func(a, b *metadata.Topic) int { return strings.Compare(a.Name, b.Name) }) {
			_, single := marks.OriginOf(in.State.Image, topic.ID)
			for index, committed := range topic.Partitions() {
				p := partition{Partition: committed, topic: topic, index: index, single: single}
				p.entry, p.valid = in.Reports[committed.Leader].Of(ident.TopicPartition{Topic: topic.ID, Index: index}, committed)
				if !yield(p) {
					return
				}
			}
		}
	}
}
