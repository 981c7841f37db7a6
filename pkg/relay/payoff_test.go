package relay

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestOnlyRoundsThatPayKeepDelayingProducers(t *testing.T) {
	const rounds = int(10 * time.Minute / Interval)
	for _, c := range []struct {
		name      string
		responses int
		bytes     func(round int) int
		// The percentage of the time that is spent in rounds is within these.
		least, most int
	}{
		{"large batches", 2, func(int) int { return MinRoundBytes(2) }, 100, 100},
		{"a burst every 10 s among small batches", 2, func(round int) int { return 100 + MinRoundBytes(2)*max(0, 1-round%100) }, 100, 100},
		{"idle", 0, func(int) int { return 0 }, 100, 100},
		{"5 batches of 16 KiB in flight", 2, func(int) int { return 2 * 5 * 16 << 10 }, 1, 4},
		{"those, and a large record every 8 s", 2, func(round int) int { return 2*5*16<<10 + 400_000*max(0, 1-round%80) }, 1, 5},
		{"those, after 1 minute of large batches", 2, func(round int) int { return 2*5*16<<10 + 4<<20*max(0, 1-round/600) }, 10, 15},
		{"too little for 20 downloads", 20, func(int) int { return 500_000 }, 1, 4},
	} {
		var p Payoff
		var delayed int
		for round := range rounds {
			if now := ident.Instant(0).Add(time.Duration(round) * Interval); p.Allows(now) {
				delayed++
				p.Round(now, c.bytes(round), c.responses)
			}
		}
		if percent := 100 * delayed / rounds; percent < c.least || percent > c.most {
			t.Errorf("%s: %d%% of the time in rounds, want %d to %d", c.name, percent, c.least, c.most)
		}
	}
}
