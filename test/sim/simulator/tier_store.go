package simulator

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

var errStoreDown = errors.New("the store has not responded")

// tierStore suspends an archiver before and after each of its requests, so that all archivers interleave. The checker's requests,
// which come from outside any archiver, pass directly.
type tierStore struct {
	*storetest.Memory
	s        *tierSim
	clusters map[string]*tierCluster
	// objects has the keys that exist.
	objects map[string]bool
	running *tierArchiver
	active  []*tierArchiver
	// pending counts the steps and the late writes in progress.
	pending    int
	flakyUntil ident.Instant
	closed     bool
	// script, unless nil, lets a scenario delay or fail a request.
	script func(a *tierArchiver, op storetest.Op, key string) (delay time.Duration, err error)
}

func newTierStore(s *tierSim) *tierStore {
	b := &tierStore{s: s, clusters: map[string]*tierCluster{}, objects: map[string]bool{}}
	b.Memory = storetest.NewMemory(func() time.Time { return time.UnixMilli(s.wallMillis()) })
	b.Intercept = b.intercept
	return b
}

// run starts an archiver's steps as a coroutine.
func (b *tierStore) run(a *tierArchiver, steps func()) {
	next, stop := iter.Pull(func(yield func(struct{}) bool) {
		a.yield = yield
		steps()
		a.yield = nil
	})
	b.pending, b.active, a.stop = b.pending+1, append(b.active, a), stop
	a.resume = func() {
		b.running = a
		if _, suspended := next(); !suspended {
			b.pending, b.active = b.pending-1, slices.DeleteFunc(b.active, func(other *tierArchiver) bool { return other == a })
		}
		b.running = nil
	}
	a.resume()
}

// close ends the coroutines.
func (b *tierStore) close() {
	b.closed = true
	for _, a := range b.active {
		a.stop()
	}
}

func (b *tierStore) wait(a *tierArchiver, d time.Duration) {
	b.s.w.After(d, a.resume)
	a.yield(struct{}{})
}

// latency is short, except for the rare request that outlasts an election.
func (b *tierStore) latency() time.Duration {
	w := b.s.w
	if b.s.plan.traits[traitStore] && !b.s.healed && w.Chance(8) {
		return w.Between(0, 4*time.Second)
	}
	return w.Between(0, 6*time.Millisecond)
}

// pinLatency widens the race between a keeper and a sweep: a pin is often written late, and a listing of the pins is
// often outdated when it arrives.
func (b *tierStore) pinLatency(key string) time.Duration {
	if w := b.s.w; b.s.points != nil && !b.s.healed && strings.Contains(key, layout.PinsDir) && w.Chance(500) {
		return w.Between(0, 1500*time.Millisecond)
	}
	return 0
}

func (b *tierStore) intercept(op storetest.Op, key string, do func() error) error {
	a, s := b.running, b.s
	if b.closed || a != nil && !a.alive() {
		return errStoreDown
	} else if a == nil {
		return do()
	}
	if a.requests++; a.epoch < a.cluster.meta.LeaderEpoch {
		s.counts.DeposedRequests++
	}
	delay, err := b.latency(), error(nil)
	if op == storetest.OpCreate {
		delay += b.pinLatency(key)
	}
	if b.script != nil {
		delay, err = b.script(a, op, key)
	}
	if b.wait(a, delay); err != nil || b.closed || s.w.Now() < a.cluster.cutOffUntil[a.id] {
		return errStoreDown
	}
	if s.w.Now() < b.flakyUntil && s.w.Chance(150) {
		b.failRequest(op, key, do)
		return errStoreDown
	}
	err = b.apply(op, key, do)
	delay = b.latency()
	if op == storetest.OpList {
		delay += b.pinLatency(key)
	}
	if b.wait(a, delay); b.closed {
		return errStoreDown
	}
	return err
}

// failRequest decides what becomes of a request whose sender gets an error.
func (b *tierStore) failRequest(op storetest.Op, key string, do func() error) {
	switch s := b.s; s.w.IntN(3) {
	case 0:
		s.counts.FailedRequests++
	case 1:
		s.counts.LostResponses++
		_ = b.apply(op, key, do)
	default:
		s.counts.LateWrites++
		b.pending++
		s.w.After(s.w.Between(0, time.Second<<s.w.IntN(4)), func() { b.pending--; _ = b.apply(op, key, do) })
	}
}

func (b *tierStore) apply(op storetest.Op, key string, do func() error) error {
	if err := do(); err != nil || op == storetest.OpGet || op == storetest.OpList {
		return err
	}
	b.s.w.Trace("%s %s", string(op), key)
	if b.objects[key] = true; op == storetest.OpDelete {
		delete(b.objects, key)
	}
	name, rest, _ := strings.Cut(key, "/")
	running := b.running
	b.running = nil
	if rest, ofPartition := strings.CutPrefix(rest, tierPartitionDir); ofPartition {
		b.s.checkWrite(b.clusters[name], op, rest)
	}
	if b.s.points != nil {
		b.s.points.checkWrite(key, op == storetest.OpDelete)
	}
	b.running = running
	return nil
}
