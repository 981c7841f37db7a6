package virtualtime

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepAdvancesTheBubblesClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		Sleep(time.Hour)
		if got := time.Since(start); got != time.Hour {
			t.Errorf("slept for %v, want 1h", got)
		}
	})
}

func TestSleepPanicsOnTheRealClock(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("Sleep returned outside a bubble")
		}
	}()
	Sleep(0)
}
