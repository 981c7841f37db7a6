package nodetest

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// Watchdog is the part of loop.Watchdog that tests drive.
type Watchdog interface {
	Sample()
	Err() error
}

// SampleFor takes the samples of a period, one per second, and returns the watchdog's verdict.
func SampleFor(w Watchdog, d time.Duration) error {
	for range d / time.Second {
		w.Sample()
	}
	return w.Err()
}

// ExpectStuckWhileLocked checks that the watchdog names a loop while a mutex is held, and recovers afterwards. poke gives
// the loops work.
func ExpectStuckWhileLocked(t testing.TB, w Watchdog, name string, mutex sync.Locker, poke func()) {
	t.Helper()
	func() {
		mutex.Lock()
		defer mutex.Unlock()
		poke()
		Eventually(t, "the watchdog reports "+name, func() bool {
			err := SampleFor(w, 10*time.Second)
			return err != nil && strings.Contains(err.Error(), name)
		})
	}()
	Eventually(t, "the watchdog recovers", func() bool { return SampleFor(w, time.Second) == nil })
}

// ExpectSuspended checks that a watchdog with a blocked loop fails, and passes after enter.
func ExpectSuspended(t testing.TB, w Watchdog, enter func()) {
	t.Helper()
	if SampleFor(w, time.Hour) == nil {
		t.Fatal("the blocked loop was not detected")
	}
	enter()
	if err := SampleFor(w, time.Hour); err != nil {
		t.Error(err)
	}
}
