package findings

import (
	"testing"
	"time"
)

func TestEnsurePollKeepsAPollButNotADistantRecheck(t *testing.T) {
	for before, want := range map[time.Duration]time.Duration{
		0: ActivePoll, time.Millisecond: time.Millisecond, BlockedPoll: BlockedPoll, 24 * time.Hour: ActivePoll,
	} {
		log := Log{Again: before}
		if log.EnsurePoll(); log.Again != want {
			t.Errorf("after %s: rechecks in %s, want %s", before, log.Again, want)
		}
	}
}
