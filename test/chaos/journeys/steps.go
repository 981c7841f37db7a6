package journeys

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/test/loopvolume"
)

// step is an operation or an accident. It sets up whatever it needs, so every order of steps is valid.
type step struct {
	name   string
	weight int // occurrences in each round of a random journey
	take   func(*journey)
	// needs, if set, returns program.ErrNotRun on a host that cannot run the step.
	needs func(context.Context) error
}

func (s step) usable(ctx context.Context) error {
	if s.needs == nil {
		return nil
	}
	return s.needs(ctx)
}

var steps = []step{
	{name: "mirror", weight: 1, take: (*journey).newStandby},
	{name: "take-over", weight: 1, take: (*journey).takeOver},
	{name: "promote", weight: 2, take: (*journey).promote},
	{name: "fail-over", weight: 2, take: (*journey).failOver},
	{name: "fail-back", weight: 1, take: (*journey).failBack},

	{name: "restore", weight: 2, take: (*journey).restorePrimary},
	{name: "restore-standby", weight: 1, take: (*journey).restoreStandby},
	{name: "restore-incomplete", weight: 1, take: (*journey).restoreIncomplete},
	{name: "lose-objects", weight: 1, take: (*journey).loseObjects},

	{name: "rewind", weight: 2, take: (*journey).rewind},
	{name: "restore-topic", weight: 3, take: (*journey).restoreTopic},
	{name: "undo-deletion", weight: 3, take: (*journey).undoDeletion},
	{name: "undo-retention", weight: 1, take: (*journey).undoRetention},
	{name: "restore-chain", weight: 2, take: (*journey).restoreChain},
	{name: "corrupt-object", weight: 1, take: (*journey).corruptObject},

	{name: "dead-letters", weight: 2, take: (*journey).deadLetters},
	{name: "queue-restarts", weight: 2, take: (*journey).queueRestarts},
	{name: "corrupt-batch", weight: 2, take: (*journey).corruptBatch},

	{name: "lose-volume", weight: 1, take: (*journey).loseVolume},
	{name: "lose-only-volume", weight: 1, take: (*journey).loseOnlyVolume},
	{name: "old-volume", weight: 1, take: (*journey).oldVolume},
	{name: "old-volumes", weight: 1, take: (*journey).oldVolumes},
	{name: "kill", weight: 1, take: (*journey).kill},
	{name: "full-disk", weight: 2, take: (*journey).fullDisk, needs: loopvolume.Usable},

	{name: "add-partition", weight: 1, take: (*journey).addPartition},
	{name: "delete-records", weight: 2, take: (*journey).deleteRecords},
	{name: "evict", weight: 1, take: (*journey).evict},
	{name: "size-retention", weight: 1, take: (*journey).sizeRetention},
	{name: "short-retention", weight: 1, take: (*journey).shortRetention},
	{name: "tier-compacted", weight: 1, take: (*journey).tierCompacted},
	{name: "switch-relay", weight: 2, take: (*journey).switchRelay},
	{name: "heat", weight: 1, take: (*journey).heat},

	{name: "upgrade", weight: 0, take: (*journey).upgrade},
}

// randomSteps yields shuffled rounds of all steps, so that a long journey omits none.
func randomSteps(seed uint64, more func() bool) iter.Seq[step] {
	return func(yield func(step) bool) {
		var round []step
		for _, s := range steps {
			round = append(round, slices.Repeat([]step{s}, s.weight)...)
		}
		random := rand.New(rand.NewPCG(seed, 0))
		for {
			for _, i := range random.Perm(len(round)) {
				if !more() || !yield(round[i]) {
					return
				}
			}
		}
	}
}

func names(list []step) string {
	var all []string
	for _, s := range list {
		all = append(all, s.name)
	}
	return strings.Join(all, ",")
}
