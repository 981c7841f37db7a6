package clustertime

import (
	"flag"
	"os"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// startMs is the true time at instant 0.
	startMs = 1_800_000_000_000
	// Right clocks are within skewMs of the true time, and a reading is within jitterMs of its clock.
	skewMs, jitterMs = 200, 500
	slackMs          = int64(Tolerance/time.Millisecond) + skewMs + jitterMs
	day              = 24 * time.Hour
)

func TestMain(m *testing.M) {
	if os.Getenv("RAPID_SEED") == "" {
		_ = flag.Set("rapid.seed", "1") // The command line is parsed later, and overrides it.
	}
	m.Run()
}

// cluster has nodes whose monotonic clocks start with their processes.
type cluster struct {
	elapsed time.Duration
	nodes   []node
}

type node struct {
	started time.Duration
	errorMs int64
	clocks  Clocks
}

func (c *cluster) trueMs() int64           { return startMs + c.elapsed.Milliseconds() }
func (c *cluster) wallMs(i int) int64      { return c.trueMs() + c.nodes[i].errorMs }
func (c *cluster) now(i int) ident.Instant { return ident.Instant(c.elapsed - c.nodes[i].started) }
func (c *cluster) time(i int) Time         { return c.nodes[i].clocks.Time(c.now(i), c.wallMs(i)) }
func (c *cluster) restart(i int)           { c.nodes[i].started, c.nodes[i].clocks = c.elapsed, Clocks{} }

func (c *cluster) read(i, other int, jitterMs int64) {
	c.nodes[i].clocks = c.nodes[i].clocks.With(ident.NodeID(other), c.now(i), c.wallMs(other)+jitterMs)
}

// readAll does what the nodes do every second while all are up.
func (c *cluster) readAll() {
	for i := range c.nodes {
		if len(c.nodes) == 1 {
			c.nodes[i].clocks = c.nodes[i].clocks.Alone(c.now(i), c.wallMs(i))
		}
		for other := range c.nodes {
			if other != i {
				c.read(i, other, 0)
			}
		}
	}
}

func anyError() *rapid.Generator[int64] {
	return rapid.OneOf(rapid.Just[int64](0), rapid.Int64Range(-10_000, 10_000), rapid.Int64Range(-startMs, startMs))
}

// play runs a history in which node 0's clock is set at will, and nodes restart and miss readings. It calls check
// after each step.
func play(t *rapid.T, size int, check func(*cluster)) *cluster {
	c := &cluster{nodes: make([]node, size)}
	for i := range c.nodes {
		c.nodes[i].errorMs = rapid.Int64Range(-skewMs, skewMs).Draw(t, "skew")
	}
	c.nodes[0].errorMs = anyError().Draw(t, "error at the start")
	anyNode := rapid.IntRange(0, size-1)
	t.Repeat(map[string]func(*rapid.T){
		"":        func(*rapid.T) { check(c) },
		"set":     func(t *rapid.T) { c.nodes[0].errorMs = anyError().Draw(t, "error") },
		"restart": func(t *rapid.T) { c.restart(anyNode.Draw(t, "node")) },
		"wait": func(t *rapid.T) {
			c.elapsed += rapid.SampledFrom([]time.Duration{time.Millisecond, time.Second, Memory, 7 * day}).Draw(t, "duration")
		},
		"read": func(t *rapid.T) {
			i := anyNode.Draw(t, "reader")
			c.read(i, (i+rapid.IntRange(1, size-1).Draw(t, "other"))%size, rapid.Int64Range(-jitterMs, jitterMs).Draw(t, "jitter"))
		},
		"read all": func(*rapid.T) { c.readAll() },
	})
	return c
}

// Invariant NeverEarly: whichever node stamps something, and whichever ages it, its age is at most the true one.
func TestOneWrongClockMakesNothingExpireEarly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		play(t, rapid.IntRange(2, 7).Draw(t, "nodes"), func(c *cluster) {
			for i := range c.nodes {
				now := c.time(i)
				if lead := now.PassedMs() - c.trueMs(); lead > slackMs {
					t.Fatalf("node %d expires %d ms early", i, lead)
				}
				if lag := c.trueMs() - now.Ms; len(c.nodes[i].clocks.readings) > 0 && lag > slackMs {
					t.Fatalf("node %d stamps %d ms early", i, lag)
				}
			}
		})
	})
}

func TestMajorityOutvotesAWrongClockAndNamesIt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := play(t, rapid.IntRange(3, 7).Draw(t, "nodes"), func(*cluster) {})
		c.readAll()
		for i := 1; i < len(c.nodes); i++ {
			if now := c.time(i); now != (Time{Ms: c.wallMs(i)}) || now.Error(c.wallMs(i)) != 0 {
				t.Fatalf("node %d has the right clock %d, and got %+v", i, c.wallMs(i), now)
			}
		}
		now, wrongMs := c.time(0), c.nodes[0].errorMs
		if c.trueMs()-now.PassedMs() > slackMs || now.Ms-c.trueMs() > slackMs {
			t.Fatalf("got %+v at %d", now, c.trueMs())
		}
		if got := now.Error(c.wallMs(0)).Milliseconds(); got < max(wrongMs, -wrongMs)-slackMs {
			t.Fatalf("a clock that is wrong by %d ms has an error of %d ms", wrongMs, got)
		}
	})
}

func TestTwoClocksDelayExpiryByTheirDifferenceAndBothReportIt(t *testing.T) {
	for _, wrong := range []time.Duration{-day, day} {
		c := &cluster{nodes: []node{{errorMs: wrong.Milliseconds()}, {}}}
		c.readAll()
		want := Time{Ms: max(c.wallMs(0), c.wallMs(1)), UncertainMs: day.Milliseconds()}
		for i := range c.nodes {
			if now := c.time(i); now != want || now.Error(c.wallMs(i)) != day {
				t.Errorf("%s: node %d got %+v, want %+v", wrong, i, now, want)
			}
		}
	}
}

func TestTimeAdvancesAfterHibernationAndWhileOthersAreDown(t *testing.T) {
	for size := 1; size <= 4; size++ {
		c := &cluster{elapsed: 7 * day, nodes: make([]node, size)}
		for i := range c.nodes {
			c.restart(i)
		}
		if now := c.time(0); now.Confirmed() {
			t.Errorf("%d nodes: got %+v before any reading", size, now)
		}
		c.readAll()
		for range 2 {
			if now := c.time(0); now.PassedMs() != c.trueMs() || now.Ms != c.trueMs() {
				t.Errorf("%d nodes: got %+v at %d", size, now, c.trueMs())
			}
			c.elapsed += 7 * day
		}
	}
}

func TestNodesFollowAStepOfAllClocks(t *testing.T) {
	for size := 2; size <= 7; size++ {
		c := &cluster{nodes: make([]node, size)}
		c.readAll()
		for i := range c.nodes {
			c.nodes[i].errorMs = day.Milliseconds()
		}
		c.readAll()
		if now := c.time(0); now.PassedMs() != c.wallMs(0) {
			t.Errorf("%d nodes: got %+v, want %d", size, now, c.wallMs(0))
		}
	}
}

func TestLastReadingOfADeadNodeDoesNotJoinALaterWrongClock(t *testing.T) {
	c := &cluster{nodes: []node{{errorMs: day.Milliseconds()}, {}, {}}}
	c.readAll()
	c.elapsed += Memory + time.Second
	c.read(1, 2, 0)
	c.nodes[1].errorMs = day.Milliseconds()
	if now := c.time(1); now.PassedMs() != c.trueMs() {
		t.Errorf("got %+v at %d", now, c.trueMs())
	}
}

func TestOnlyNodeFollowsAStepOnceItHasLasted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &cluster{nodes: make([]node, 1)}
		c.readAll()
		// hold sets the clock, and checks the time in each minute for which it stays so.
		hold := func(errorMs int64, d time.Duration) {
			c.nodes[0].errorMs = errorMs
			for end := c.elapsed + d; c.elapsed < end; c.elapsed += time.Minute {
				c.readAll()
				if now := c.time(0); now.PassedMs()-c.trueMs() > slackMs || c.trueMs()-now.Ms > slackMs {
					t.Fatalf("got %+v at %d", now, c.trueMs())
				}
			}
		}
		for range rapid.IntRange(0, 5).Draw(t, "steps") {
			hold(anyError().Draw(t, "error"), time.Duration(rapid.IntRange(1, 9).Draw(t, "minutes"))*time.Minute)
			hold(0, Memory+2*time.Minute)
		}
		hold(rapid.SampledFrom([]int64{-day.Milliseconds(), day.Milliseconds()}).Draw(t, "lasting step"), Memory)
		c.readAll()
		if now := c.time(0); now != (Time{Ms: c.wallMs(0)}) {
			t.Fatalf("got %+v, want %d", now, c.wallMs(0))
		}
	})
}
