package fdcache

import (
	"container/list"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// retryInterval is the pause when a descriptor is needed and no file can be evicted.
const retryInterval = 2 * time.Millisecond

// Cache is a budget of file descriptors. It is safe for concurrent use.
//
// Locks are taken in this order: a claim on a path, a file's mutex, the cache's mutex. Eviction only tries a file's.
type Cache struct {
	limit     int
	evictions atomic.Int64

	mu   sync.Mutex
	used int       // descriptors that are open or being opened
	ring list.List // of the *file that have a descriptor, in the order of the clock algorithm
	held int       // files that cannot be evicted; see hold

	names      tree
	claims     []string
	claimEnded sync.Cond
}

// New returns a cache of limit descriptors, and at least 2. Operations on directories briefly use further ones.
func New(limit int) *Cache {
	c := &Cache{limit: max(limit, 2)}
	c.claimEnded.L = &c.mu
	return c
}

// reserve takes a descriptor from the budget.
func (c *Cache) reserve() {
	for {
		c.mu.Lock()
		if c.used < c.limit {
			c.used++
			c.mu.Unlock()
			return
		}
		c.mu.Unlock()
		c.makeRoom()
	}
}

// retry repeats an operation while the process or the host is out of descriptors, which sockets can cause even though
// the cache is within its budget.
func (c *Cache) retry(operation func() error) error {
	for {
		err := operation()
		if !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) {
			return err
		}
		c.makeRoom()
	}
}

// makeRoom evicts one file, or pauses if all are in use.
func (c *Cache) makeRoom() {
	victim := c.lockVictim()
	if victim == nil {
		time.Sleep(retryInterval)
		return
	}
	defer victim.mu.Unlock()
	victim.evict()
	c.evictions.Add(1)
}

// lockVictim returns an idle file with its mutex locked, or nil. Files that were used since the last sweep go last.
func (c *Cache) lockVictim() *file {
	c.mu.Lock()
	defer c.mu.Unlock()
	for range 2 * c.ring.Len() {
		f := c.ring.Front().Value.(*file)
		c.ring.MoveToBack(f.place)
		if !f.held && !f.recent.Swap(false) && f.mu.TryLock() {
			return f
		}
	}
	return nil
}

// claim excludes other opens, renames and removals of the paths, their parents and their contents until release is
// called. paths is called with the cache's mutex held, and again after each wait.
func (c *Cache) claim(paths func() []string) (release func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wanted := paths()
	for slices.ContainsFunc(wanted, c.claimed) {
		c.claimEnded.Wait()
		wanted = paths()
	}
	c.claims = append(c.claims, wanted...)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.claims = slices.DeleteFunc(c.claims, func(path string) bool { return slices.Contains(wanted, path) })
		c.claimEnded.Broadcast()
	}
}

func (c *Cache) claimPaths(paths ...string) (release func()) {
	return c.claim(func() []string { return paths })
}

func (c *Cache) claimed(path string) bool {
	return slices.ContainsFunc(c.claims, func(other string) bool { return within(path, other) || within(other, path) })
}

// hold prepares for the removal of a claimed path, and returns the open files that it affects. A removed file cannot be
// reopened, so each gets a descriptor that it keeps until it is closed. Only half of the budget is spent on that,
// because a client that does not read its response keeps files open; the other files fail once they are evicted.
func (c *Cache) hold(path string) []*file {
	c.mu.Lock()
	affected := c.names.below(path)
	var held []*file
	for _, f := range affected {
		if c.held < c.limit/2 {
			c.setHeld(f, true)
			held = append(held, f)
		}
	}
	c.mu.Unlock()
	for _, f := range held {
		f.restore()
	}
	return affected
}

// settle ends a hold with the result of the removal. After an error, some of the files may still exist.
func (c *Cache) settle(affected []*file, err error) {
	for _, f := range affected {
		exists := false
		if err != nil {
			_, statErr := f.fs.under.Stat(f.path) // the claim keeps the path from changing
			exists = !errors.Is(statErr, fs.ErrNotExist)
		}
		c.mu.Lock()
		if exists {
			c.setHeld(f, false)
		} else {
			c.names.remove(f)
		}
		c.mu.Unlock()
	}
}

// setHeld requires the cache's mutex.
func (c *Cache) setHeld(f *file, held bool) {
	switch {
	case held && !f.held:
		c.held++
	case !held && f.held:
		c.held--
	}
	f.held = held
}
