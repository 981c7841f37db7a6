package buffer

import (
	"runtime"
	"runtime/debug"
	"testing"
	"time"
	"weak"
)

func TestFreeListKeepsOnlyBuffersThatAreUsed(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // only the test ages the list
	var f freeList
	idle, busy := New(1), New(1)
	f.put(idle)
	f.put(busy)
	for range 3 {
		f.age()
		if got := f.take(); got != busy {
			t.Fatalf("took %p, want the most recently used buffer %p", got, busy)
		}
		f.put(busy)
	}
	if f.take(); f.take() != nil {
		t.Fatal("a buffer that was idle for 2 collections is still kept")
	}
}

func TestIdleLargeBufferIsCollected(t *testing.T) {
	b := Get(1 << sharedBits)
	idle := weak.Make(b)
	b.Release()
	for deadline := time.Now().Add(time.Minute); idle.Value() != nil; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatal("the buffer is still reachable")
		}
	}
}
