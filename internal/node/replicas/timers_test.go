package replicas

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestTimerLoopIsWokenOnlyForAnEarlierDeadline(t *testing.T) {
	timers, r := newTimers(loop.NewClock()), new(Replica)
	for _, step := range []struct {
		at    time.Duration
		woken bool
	}{{2 * time.Hour, true}, {3 * time.Hour, false}, {2 * time.Hour, false}, {time.Hour, true}} {
		timers.set(r, ident.Instant(step.at))
		if woken := len(timers.kick) > 0; woken != step.woken {
			t.Fatalf("deadline %v: woken %t", step.at, woken)
		} else if woken {
			<-timers.kick
		}
	}
	// After waking up early, the loop sleeps until the real deadline and must be woken for anything before that.
	timers.set(r, ident.Instant(5*time.Hour))
	if due, next := timers.due(); len(due) > 0 || next != ident.Instant(5*time.Hour) {
		t.Fatalf("%d replicas are due, and the next at %v", len(due), next)
	}
	if timers.set(r, ident.Instant(4*time.Hour)); len(timers.kick) == 0 {
		t.Fatal("the loop would sleep through a deadline")
	}
}

func TestOnlyDistantDeadlinesAreDelayed(t *testing.T) {
	const ms = ident.Instant(time.Millisecond)
	for at, want := range map[ident.Instant]ident.Instant{
		0: 0, 5999 * ms: 5999 * ms, 6000 * ms: 6000 * ms, 6001 * ms: 6100 * ms, ident.Never - 1: ident.Never - 1, ident.Never: ident.Never,
	} {
		if got := coarse(1000*ms, at); got != want {
			t.Errorf("%d became %d, want %d", at, got, want)
		}
	}
}
