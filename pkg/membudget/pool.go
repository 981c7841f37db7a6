package membudget

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"sync"
)

// ErrTooLarge reports a reservation that a pool can never grant.
var ErrTooLarge = errors.New("reservation exceeds the memory budget")

// Pool is a byte semaphore in which small reservations never queue behind large ones and no size starves.
//
// A reservation is small (up to 1/1024 of the capacity), medium (up to 1/64) or large. Each class has a guaranteed
// share: 1/16, 1/8 and the remainder. A class may borrow from the larger classes while they have no waiters, and never
// from the smaller ones. Within a class the smallest waiter goes first, until one share's worth of bytes has overtaken
// the oldest. A Pool is safe for concurrent use.
type Pool struct {
	capacity int64

	mu      sync.Mutex
	classes [3]sizeClass // from small to large
}

type sizeClass struct {
	largest int64
	share   int64
	used    int64
	waiters list.List // of *waiter, oldest first
	// overtaken is the bytes granted ahead of the oldest waiter.
	overtaken int64
}

// next returns the waiter whose turn it is, or nil.
func (c *sizeClass) next() *list.Element {
	next := c.waiters.Front()
	for entry := next; entry != nil; entry = entry.Next() {
		if n := entry.Value.(*waiter).bytes; n < next.Value.(*waiter).bytes && c.overtaken+n <= c.share {
			next = entry
		}
	}
	return next
}

type waiter struct {
	bytes   int64
	granted chan struct{}
}

// NewPool returns an empty pool of capacity bytes.
func NewPool(capacity int64) *Pool {
	small, medium := capacity/16, capacity/8
	large := capacity - small - medium
	return &Pool{capacity: capacity, classes: [...]sizeClass{
		{largest: capacity / 1024, share: small},
		{largest: capacity / 64, share: medium},
		{largest: large, share: large},
	}}
}

// Capacity is the limit on the sum of all reservations.
func (p *Pool) Capacity() int64 { return p.capacity }

// Largest is the limit on a single reservation: at most 13/16 of the capacity.
func (p *Pool) Largest() int64 { return p.classes[len(p.classes)-1].largest }

// Used is the sum of all reservations.
func (p *Pool) Used() (bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.classes {
		bytes += p.classes[i].used
	}
	return bytes
}

// Waiting is the number of callers blocked in Acquire.
func (p *Pool) Waiting() (callers int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.classes {
		callers += p.classes[i].waiters.Len()
	}
	return callers
}

// TryAcquire reserves n bytes if that is possible without waiting.
func (p *Pool) TryAcquire(n int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.take(n)
}

// Acquire reserves n bytes, waiting until they are available or ctx ends. It returns ErrTooLarge if n exceeds Largest.
// The caller must not hold another reservation of the same pool that only it can release.
func (p *Pool) Acquire(ctx context.Context, n int64) error {
	if n > p.Largest() {
		return fmt.Errorf("%w: %d bytes needed, %d allowed", ErrTooLarge, n, p.Largest())
	}
	p.mu.Lock()
	if p.take(n) {
		p.mu.Unlock()
		return nil
	}
	w := &waiter{bytes: n, granted: make(chan struct{})}
	queue := &p.classes[p.classOf(n)].waiters
	entry := queue.PushBack(w)
	p.grant()
	p.mu.Unlock()

	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-w.granted:
		return nil
	default:
		queue.Remove(entry)
		p.grant()
		return context.Cause(ctx)
	}
}

// Release ends one reservation. n must be exactly the size that was acquired, because it identifies the size class.
func (p *Pool) Release(n int64) {
	if n == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	class := &p.classes[p.classOf(n)]
	if class.used -= n; class.used < 0 {
		panic(fmt.Sprintf("membudget: released %d bytes that were not acquired", n))
	}
	p.grant()
}

func (p *Pool) classOf(n int64) int {
	class := 0
	for class < len(p.classes)-1 && n > p.classes[class].largest {
		class++
	}
	return class
}

// take reserves n bytes unless they do not fit or an earlier caller of the same class is waiting.
func (p *Pool) take(n int64) bool {
	if n == 0 {
		return true
	}
	class := p.classOf(n)
	if p.classes[class].waiters.Len() > 0 || !p.fits(class, n) {
		return false
	}
	p.classes[class].used += n
	return true
}

func (p *Pool) fits(class int, n int64) bool {
	borrows := p.classes[class].used+n > p.classes[class].share
	free := p.capacity
	for i := range p.classes {
		other := &p.classes[i]
		switch {
		case i < class:
			free -= max(other.used, other.share)
		case i > class && borrows && other.waiters.Len() > 0:
			return false
		default:
			free -= other.used
		}
	}
	return n <= free
}

// grant wakes the waiters that fit. Larger classes go first, because emptying their queue lets smaller ones borrow.
func (p *Pool) grant() {
	for i := len(p.classes) - 1; i >= 0; i-- {
		class := &p.classes[i]
		for entry := class.next(); entry != nil; entry = class.next() {
			w := entry.Value.(*waiter)
			if !p.fits(i, w.bytes) {
				break
			}
			class.used += w.bytes
			if class.overtaken += w.bytes; entry == class.waiters.Front() {
				class.overtaken = 0
			}
			class.waiters.Remove(entry)
			close(w.granted)
		}
	}
}
