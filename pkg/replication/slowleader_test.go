package replication

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// slowWorld simulates a broker that leads one partition. Each second, it appends and its followers replicate.
type slowWorld struct {
	s    *SlowLeader
	now  ident.Instant
	next ident.Offset
	v    SlowLeaderVerdict
}

var slowPartition = ident.TopicPartition{Index: 3}

func newSlowWorld() *slowWorld {
	return &slowWorld{s: NewSlowLeader(), now: ident.Instant(time.Hour)}
}

// second simulates one second of consecutive appends, with the given latencies of the leader and its followers.
func (w *slowWorld) second(write, flush time.Duration, followers ...time.Duration) {
	began, took := w.now, time.Duration(0)
	for n := 0; n < 10 && took < time.Second; n++ {
		took += w.append(write, flush, true)
		for i, f := range followers {
			w.s.Sent(w.now, ident.NodeID(i+1), slowPartition, w.next-1)
			w.s.Fetched(w.now.Add(f), ident.NodeID(i+1), slowPartition, w.next)
		}
	}
	w.now = max(w.now, began.Add(time.Second))
	w.look()
}

func (w *slowWorld) append(write, flush time.Duration, leads bool) time.Duration {
	at := w.now
	t := w.s.Begin(at, WriteWork, leads)
	w.s.End(at.Add(write), t, true)
	if flush > 0 {
		t = w.s.Begin(at.Add(write), FlushWork, leads)
		w.s.End(at.Add(write+flush), t, true)
	}
	w.next++
	w.now = at.Add(write + flush)
	return write + flush
}

func (w *slowWorld) look() {
	w.v = w.s.Check(w.now, func(id ident.TopicPartition, follower ident.NodeID) bool {
		return id == slowPartition && follower != outOfSync
	})
}

// outOfSync is a follower that is not in the ISR.
const outOfSync = 9

const ms = time.Millisecond

func TestSlowLeaderIsDistinguishedFromASlowCluster(t *testing.T) {
	for name, c := range map[string]struct {
		write, flush time.Duration
		followers    []time.Duration
		want         bool
	}{
		"well":                          {1 * ms, 0, []time.Duration{2 * ms, 2 * ms}, false},
		"slow writes":                   {700 * ms, 0, []time.Duration{2 * ms, 2 * ms}, true},
		"slow flushes":                  {0, 700 * ms, []time.Duration{20 * ms, 30 * ms}, true},
		"writes and flushes together":   {300 * ms, 300 * ms, []time.Duration{20 * ms}, true},
		"below the floor":               {400 * ms, 0, []time.Duration{1 * ms}, false},
		"all slow":                      {700 * ms, 0, []time.Duration{700 * ms, 650 * ms}, false},
		"half of the followers slow":    {700 * ms, 0, []time.Duration{700 * ms, 2 * ms}, false},
		"one of three followers slow":   {700 * ms, 0, []time.Duration{700 * ms, 2 * ms, 2 * ms}, true},
		"nobody follows":                {700 * ms, 0, nil, false},
		"not five times the followers'": {700 * ms, 0, []time.Duration{150 * ms}, false},
	} {
		w := newSlowWorld()
		changes := 0
		for range 30 {
			w.second(c.write, c.flush, c.followers...)
			if w.v.Changed {
				changes++
			}
		}
		if w.v.Slow != c.want || changes != map[bool]int{true: 1}[c.want] {
			t.Errorf("%s: %+v after %d changes", name, w.v, changes)
		}
	}
}

// Detection must precede an ISR shrink at 30 s, and must ignore a spike.
func TestSlowLeaderIsNoticedInTimeAndASpikeIsNot(t *testing.T) {
	w := newSlowWorld()
	for range 10 {
		w.second(1*ms, 0, 2*ms)
	}
	began := w.now
	for !w.v.Slow && w.now.Sub(began) < time.Minute {
		w.second(2*time.Second, 0, 2*ms)
	}
	if took := w.now.Sub(began); took < SlowLeaderAfter || took > 15*time.Second {
		t.Errorf("noticed after %s", took)
	}
	w = newSlowWorld()
	for range 10 {
		for range 3 {
			w.second(1*ms, 0, 2*ms)
		}
		w.second(3*time.Second, 0, 2*ms)
		for range 5 {
			w.second(1*ms, 0, 2*ms)
		}
		if w.v.Slow {
			t.Fatal("slow by spikes of 3 s")
		}
	}
}

func TestIdleLeaderIsNotSlowButAHangingAppendIs(t *testing.T) {
	w := newSlowWorld()
	w.second(1*ms, 0, 2*ms)
	for range 100 {
		w.now = w.now.Add(time.Second)
		w.look()
	}
	if w.v.Slow || w.v.Own != 0 {
		t.Fatalf("idle: %+v", w.v)
	}
	w.second(1*ms, 0, 2*ms)
	ticket := w.s.Begin(w.now, FlushWork, true)
	began := w.now
	for !w.v.Slow && w.now.Sub(began) < 20*time.Second {
		w.now = w.now.Add(time.Second)
		w.look()
	}
	if took := w.now.Sub(began); took > 12*time.Second || w.v.Own < SlowLeaderAfter {
		t.Fatalf("%+v after %s", w.v, took)
	}
	w.s.End(w.now, ticket, true)

	// What the followers were sent hangs as well.
	w = newSlowWorld()
	w.second(1*ms, 0, 2*ms)
	w.s.Begin(w.now, FlushWork, true)
	w.s.Sent(w.now, 1, slowPartition, w.next)
	for range 30 {
		w.now = w.now.Add(time.Second)
		if w.look(); w.v.Slow {
			t.Fatalf("slow though its follower hangs: %+v", w.v)
		}
	}

	// A stalled process has no measurements for the stall.
	w = newSlowWorld()
	w.second(1*ms, 0, 2*ms)
	ticket = w.s.Begin(w.now, WriteWork, true)
	w.now = w.now.Add(time.Second)
	w.look()
	w.now = w.now.Add(time.Minute)
	w.look()
	w.s.End(w.now, ticket, true)
	for range 20 {
		if w.second(1*ms, 0, 2*ms); w.v.Slow {
			t.Fatalf("slow after a stop of the process: %+v", w.v)
		}
	}
}

// A broker stays slow until 5 minutes after its last slow append, also as a follower, and can then become slow again.
func TestSlowLeaderStaysSlowForFiveMinutes(t *testing.T) {
	w := newSlowWorld()
	becomes := func() {
		t.Helper()
		for began := w.now; !w.v.Slow; {
			if w.second(700*ms, 0, 2*ms); w.now.Sub(began) > time.Minute {
				t.Fatal("not slow")
			}
		}
	}
	becomes()
	for range 60 { // it leads nothing any more
		w.append(700*ms, 0, false)
		w.now = w.now.Add(time.Second)
		w.look()
	}
	last := w.now
	for w.v.Slow && w.now.Sub(last) < time.Hour {
		w.append(1*ms, 0, false)
		w.now = w.now.Add(time.Second)
		w.look()
	}
	if held := w.now.Sub(last); held < SlowLeaderHold || held > SlowLeaderHold+10*time.Second || !w.v.Changed {
		t.Errorf("held for %s", held)
	}
	if ticket := w.s.Begin(w.now, WriteWork, false); ticket != 0 {
		t.Error("a follower's append counts for a node that is well")
	}
	becomes()
}

func TestUnacknowledgedRecordsDoNotHideASlowLeader(t *testing.T) {
	for name, send := range map[string]func(w *slowWorld){
		"the answer was lost": func(w *slowWorld) {
			w.s.Sent(w.now, 2, slowPartition, w.next)
			w.s.Fetched(w.now, 2, slowPartition, w.next)
		},
		"the follower has begun another session": func(w *slowWorld) {
			w.s.SentAhead(w.now, 2, slowPartition, w.next+5)
			w.s.Restarted(w.now, 2, slowPartition, w.next)
		},
		"the follower has left the ISR": func(w *slowWorld) { w.s.Sent(w.now, outOfSync, slowPartition, w.next) },
	} {
		w := newSlowWorld()
		send(w)
		for range 15 {
			w.second(time.Second, 0, 2*ms)
		}
		if !w.v.Slow {
			t.Errorf("%s: %+v", name, w.v)
		}
	}
}
