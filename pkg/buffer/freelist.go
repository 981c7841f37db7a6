package buffer

import (
	"runtime"
	"slices"
	"sync"
)

// sharedBits is the smallest class whose idle buffers are shared by all processors. A sync.Pool keeps one object for each
// processor that no other can take, which for large buffers multiplies the heap by the number of cores.
const sharedBits = 18 // 256 KiB

var (
	small [sharedBits - minBits]sync.Pool
	large [maxBits - sharedBits + 1]freeList
)

// takeIdle returns an idle buffer of a class, or nil.
func takeIdle(class int) *Buffer {
	if class >= len(small) {
		return large[class-len(small)].take()
	}
	b, _ := small[class].Get().(*Buffer)
	return b
}

func putIdle(class int, b *Buffer) {
	if class >= len(small) {
		large[class-len(small)].put(b)
	} else {
		small[class].Put(b)
	}
}

// freeList is a stack of idle buffers. Like a sync.Pool, it drops those that stay idle for a whole garbage collection
// cycle.
type freeList struct {
	mu     sync.Mutex
	idle   []*Buffer
	unused int  // how many at the bottom were not taken since the last collection
	aging  bool // age will be called after the next collection
}

func (f *freeList) take() *Buffer {
	f.mu.Lock()
	defer f.mu.Unlock()
	top := len(f.idle) - 1
	if top < 0 {
		return nil
	}
	b := f.idle[top]
	f.idle[top], f.idle, f.unused = nil, f.idle[:top], min(f.unused, top)
	return b
}

func (f *freeList) put(b *Buffer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.idle = append(f.idle, b)
	if !f.aging {
		f.ageAfterCollection()
	}
}

// ageAfterCollection attaches age to an unreachable object. The mutex is held.
func (f *freeList) ageAfterCollection() {
	f.aging = true
	runtime.AddCleanup(new(*byte), (*freeList).age, f) // a pointer, which never shares an allocation
}

func (f *freeList) age() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.idle = slices.Delete(f.idle, 0, f.unused)
	f.unused, f.aging = len(f.idle), false
	if len(f.idle) > 0 {
		f.ageAfterCollection()
	}
}
