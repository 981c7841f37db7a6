package oracle

import (
	"slices"
	"testing"
	"time"
)

func TestAnExitIsExplainedOnlyByTheFaultsBeforeIt(t *testing.T) {
	var causes Causes
	var exit Exit
	now := time.Unix(0, 0)
	expect := func(after time.Duration, committed, shown bool, want ...string) {
		t.Helper()
		now = now.Add(after)
		if got := exit.Observe(now, committed, shown, causes.Of(now, "a")); !slices.Equal(got, want) {
			t.Errorf("reasons %v, want %v", got, want)
		}
	}
	causes.Begin(AnyPod, "over")(now)
	causes.Begin("b", "elsewhere")
	expect(time.Second, true, true, "over")
	expect(Linger, true, true)

	causes.Begin("a", "shutdown")(now)
	expect(time.Second, false, true, "shutdown")
	end := causes.Begin(AnyPod, "kill")
	causes.Begin(AnyPod, "kill")(now)
	expect(time.Minute, false, false, "shutdown")
	expect(time.Second, true, false, "kill", "shutdown")
	end(now)
	expect(Linger, true, true)
}
