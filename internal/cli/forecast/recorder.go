package forecast

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// recorder builds a plan from the reconcilers' writes.
type recorder struct {
	plan Plan
	// changes counts everything that has changed in the simulation, including what the plan does not show.
	changes int
	// stageOpen is true if the next step belongs to the last stage.
	stageOpen bool
	moves     map[cluster.PartitionRef]*Move
	// batches has the Reassign step of each cause.
	batches map[string]*batch
}

type batch struct {
	step       int
	partitions map[cluster.PartitionRef]bool
}

func newRecorder(namespace, name string) *recorder {
	return &recorder{
		plan:  Plan{Namespace: namespace, ReplicaSet: name, Steps: []Step{}, Moves: []Move{}, Blockers: []Notice{}, Warnings: []Notice{}, Assumptions: []string{}},
		moves: map[cluster.PartitionRef]*Move{}, batches: map[string]*batch{},
	}
}

// step adds a step and returns its index.
func (r *recorder) step(action Action, target, detail string) int {
	stage := 0
	if n := len(r.plan.Steps); n > 0 {
		stage = r.plan.Steps[n-1].Stage
	}
	if !r.stageOpen {
		stage, r.stageOpen = stage+1, true
	}
	r.plan.Steps = append(r.plan.Steps, Step{Stage: stage, Action: action, Target: target, Detail: detail})
	return len(r.plan.Steps) - 1
}

// move records the reassignment of a partition, which was in the state before. All moves with one cause share a step.
func (r *recorder) move(ref cluster.PartitionRef, before *metadata.Partition, to []int32, cause string) {
	if r.moves[ref] == nil {
		r.moves[ref] = &Move{Topic: ref.Topic, Partition: ref.Index, From: ident.Int32s(before.Target())}
	}
	move := r.moves[ref]
	move.To = slices.Clone(to)
	for _, id := range to {
		if !slices.Contains(before.Replicas, ident.NodeID(id)) {
			move.Copies++
		}
	}
	if r.batches[cause] == nil {
		r.batches[cause] = &batch{step: r.step(Reassign, "", cause), partitions: map[cluster.PartitionRef]bool{}}
	}
	b := r.batches[cause]
	b.partitions[ref] = true
	r.plan.Steps[b.step].Target = Count(len(b.partitions), "partition")
}

func (r *recorder) assume(format string, args ...any) {
	r.plan.Assumptions = appendNew(r.plan.Assumptions, fmt.Sprintf(format, args...))
}

// finish returns the plan. copiedBytes returns what one new replica of a partition copies, if that is known.
func (r *recorder) finish(copiedBytes func(cluster.PartitionRef) (int64, bool)) *Plan {
	byName := func(a, b cluster.PartitionRef) int {
		return cmp.Or(compareTopics(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	}
	for _, ref := range slices.SortedFunc(maps.Keys(r.moves), byName) {
		move := *r.moves[ref]
		if size, known := copiedBytes(ref); known || move.Copies == 0 {
			move.Bytes = new(size * int64(move.Copies))
		}
		if move.Copies > 0 || !slices.Equal(move.From, move.To) {
			r.plan.Moves = append(r.plan.Moves, move)
		}
	}
	return &r.plan
}

// compareTopics puts internal topics last, because their partitions alone can fill a table.
func compareTopics(a, b string) int {
	switch aInternal, bInternal := topicname.IsInternal(a), topicname.IsInternal(b); {
	case aInternal == bInternal:
		return strings.Compare(a, b)
	case aInternal:
		return 1
	}
	return -1
}

// Count returns a number with its noun, such as "1 pod" or "2 pods".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
