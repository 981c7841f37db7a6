package main

import (
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
)

// step is an operation or an accident. It sets up whatever it needs, so every order of steps is valid.
type step struct {
	name   string
	weight int // occurrences in each round of a random journey
	take   func(*journey)
}

var steps = []step{
	{"mirror", 1, (*journey).newStandby},
	{"take-over", 1, (*journey).takeOver},
	{"promote", 2, (*journey).promote},
	{"fail-over", 2, (*journey).failOver},
	{"fail-back", 1, (*journey).failBack},

	{"restore", 2, (*journey).restorePrimary},
	{"restore-standby", 1, (*journey).restoreStandby},
	{"restore-incomplete", 1, (*journey).restoreIncomplete},
	{"lose-objects", 1, (*journey).loseObjects},

	{"rewind", 2, (*journey).rewind},
	{"restore-topic", 3, (*journey).restoreTopic},
	{"undo-deletion", 3, (*journey).undoDeletion},
	{"undo-retention", 1, (*journey).undoRetention},

	{"lose-volume", 1, (*journey).loseVolume},
	{"lose-only-volume", 1, (*journey).loseOnlyVolume},
	{"old-volume", 1, (*journey).oldVolume},
	{"old-volumes", 1, (*journey).oldVolumes},
	{"kill", 1, (*journey).kill},

	{"add-partition", 1, (*journey).addPartition},
	{"delete-records", 2, (*journey).deleteRecords},
	{"evict", 1, (*journey).evict},
	{"size-retention", 1, (*journey).sizeRetention},
	{"short-retention", 1, (*journey).shortRetention},
	{"tier-compacted", 1, (*journey).tierCompacted},
	{"heat", 1, (*journey).heat},

	{"upgrade", 0, (*journey).upgrade},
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
