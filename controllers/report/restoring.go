package report

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// This file decides how far restored partitions are, for the Restored condition of a ReplicaSet or a Topic.

// RestoreFinding is why a restore is not complete. The zero value means that there is no such cause.
type RestoreFinding struct{ Reason, Message string }

// RestoreFindingf formats the message of a Finding.
func RestoreFindingf(reason, format string, args ...any) RestoreFinding {
	return RestoreFinding{reason, fmt.Sprintf(format, args...)}
}

// Steady returns before while the reason and the subject stay. A node's details change with most reports.
func (f RestoreFinding) Steady(before RestoreFinding) RestoreFinding {
	if subject, _, _ := strings.Cut(f.Message, ": "); before.Reason == f.Reason && strings.HasPrefix(before.Message, subject+": ") {
		return before
	}
	return f
}

// RestoredTopics are restored together.
type RestoredTopics struct {
	// Kind is that of the object with the condition.
	Kind string
	// Tenant is set if that object is a tenant's.
	Tenant bool
	Image  *metadata.Image
	// Sorted has a stable order, so that a message names the same partition each time.
	Sorted []*metadata.Topic
	// Report returns a leader's report, or the zero value.
	Report func(ident.NodeID) cluster.NodeTiering
}

type restoredPartition struct {
	*metadata.Partition
	topic *metadata.Topic
	index int32
	// entry is valid if the current leader has reported it in the current leader epoch.
	entry nodeapi.TieredPartition
	valid bool
}

func (p restoredPartition) id() ident.TopicPartition {
	return ident.TopicPartition{Topic: p.topic.ID, Index: p.index}
}

func (p restoredPartition) String() string {
	return fmt.Sprintf("partition %s-%d", p.topic.Name, p.index)
}

func (t RestoredTopics) partitions() iter.Seq[restoredPartition] {
	return func(yield func(restoredPartition) bool) {
		for _, topic := range t.Sorted {
			for index, committed := range topic.Partitions() {
				p := restoredPartition{Partition: committed, topic: topic, index: index}
				p.entry, p.valid = t.Report(committed.Leader).Of(p.id(), committed)
				if !yield(p) {
					return
				}
			}
		}
	}
}

// Remaining returns the zero value once no partition needs the source. before is the stored finding.
func (t RestoredTopics) Remaining(before RestoreFinding) RestoreFinding {
	return cmp.Or(t.gaps(), t.progress().Steady(before))
}

// gaps names the records that the restore is waiting for.
func (t RestoredTopics) gaps() (gaps RestoreFinding) {
	var others []string
	for p := range t.partitions() {
		switch behind := p.entry.Behind; {
		case behind == nil || behind.Reason != nodeapi.BackupInvalid || p.entry.Missing == "":
		case gaps == RestoreFinding{}:
			gaps = RestoreFinding{hwv1alpha1.ReasonBackupInvalid, behind.Message}
		default:
			others = append(others, p.entry.Missing)
		}
	}
	if len(others) > 0 {
		gaps.Message += "; it also lacks " + nodeapi.JoinRanges(others)
	}
	return gaps
}

func (t RestoredTopics) progress() RestoreFinding {
	var total, recovering, copying int
	var obstacle RestoreFinding
	var detail string
	for p := range t.partitions() {
		total++
		switch {
		case cluster.AwaitsRestore(t.Image, p.id()):
			recovering++
		case MayNeedSource(t.Image, p.topic.Name, p.entry, p.valid), t.lacksCopies(p):
			copying++
		default:
			continue
		}
		switch problem, known := t.reported(p); {
		case known && problem.Reason != hwv1alpha1.ReasonRecovering:
			obstacle = cmp.Or(obstacle, problem)
		case p.Leader == ident.NoNode:
			detail = cmp.Or(detail, fmt.Sprintf("; %s has no leader", p))
		case known && p.entry.Behind.Retrying:
			detail = cmp.Or(detail, "; "+problem.Message)
		}
	}
	// Steps of 10% limit the status writes.
	percent := func(remaining int) int { return (total - remaining) * 10 / max(total, 1) * 10 }
	switch {
	case obstacle != RestoreFinding{}:
		return obstacle
	case recovering > 0:
		return RestoreFindingf(hwv1alpha1.ReasonRecovering, "%d%% of %d partitions have their records%s", percent(recovering), total, detail)
	case copying > 0:
		return RestoreFindingf(hwv1alpha1.ReasonCopying, "all %d partitions have their records, and %d%% no longer need the source%s", total, percent(copying), detail)
	case slices.ContainsFunc(t.Sorted, t.marked):
		return RestoreFindingf(hwv1alpha1.ReasonCopying, "all %d partitions have their records; waiting until each replicated one has a second in-sync replica", total)
	}
	return RestoreFinding{}
}

func (t RestoredTopics) marked(topic *metadata.Topic) bool {
	_, marked := marks.RestoreOf(t.Image, topic.Name)
	return marked
}

// reported returns the leader's problem, or false if the condition does not have its reason.
func (t RestoredTopics) reported(p restoredPartition) (RestoreFinding, bool) {
	problem := p.entry.Behind
	if problem == nil {
		return RestoreFinding{}, false
	}
	row := hwv1alpha1.ConditionRow{Kind: t.Kind, Type: hwv1alpha1.ReplicaSetRestored, Status: metav1.ConditionFalse, Reason: problem.Reason}
	text := problem.Message
	if t.Tenant {
		text = tenants.TieringText(*problem)
	}
	return RestoreFindingf(problem.Reason, "%s: %s", p, text), slices.Contains(hwv1alpha1.ConditionTable, row)
}

// MayNeedSource is true in doubt, because a complete restore invites the deletion of the source. A tiered partition copies after
// its topic has lost the mark.
func MayNeedSource(image *metadata.Image, topic string, entry nodeapi.TieredPartition, reported bool) bool {
	if reported {
		return entry.MayNeedSource()
	}
	return apiview.Tiered(image, topic)
}

// lacksCopies reports whether the source may have the only other copy of an untiered partition, which its leader alone downloads.
func (t RestoredTopics) lacksCopies(p restoredPartition) bool {
	return len(p.ISR) < len(p.Replicas) && p.entry.CompleteAtMs <= 0 && !apiview.Tiered(t.Image, p.topic.Name)
}
