package points

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

// A Keeper maintains the restore points of one cluster. It has no state, and is safe for concurrent use.
type Keeper struct {
	Store objstore.Store
	// Keep is the life of new points, and the least of existing ones. It is 0 if no more are created.
	Keep, Interval time.Duration
	// Concurrency limits the partitions that are handled at a time. At 1 or less, no goroutine is started.
	Concurrency int
}

// Period is how often points are collected and partitions are swept, and how long a retired point stays whole. Data
// thus outlives its last point by up to 3 periods, which is 1/16 of Keep, and a partition gets at most 72 pins in one.
func (k Keeper) Period() time.Duration {
	if k.Keep == 0 {
		return 24 * time.Hour
	}
	return min(max(min(k.Keep/48, 72*k.Interval), 5*time.Second), 24*time.Hour)
}

// maxFailures tells a few partitions with a fault of their own from an outage of the store.
const maxFailures = 32

var errAborted = errors.New("the requests of many partitions have failed")

// each calls f for the numbers below n, and returns the first error. A failure stops no other call, so that one
// partition cannot starve the rest. After maxFailures it does stop, and the error wraps errAborted.
func (k Keeper) each(ctx context.Context, n int, f func(i int) error) error {
	var failures atomic.Int32
	var first atomic.Pointer[error]
	call := func(i int) error {
		if err := f(i); err != nil {
			failures.Add(1)
			first.CompareAndSwap(nil, &err)
		}
		return nil
	}
	var group errgroup.Group
	group.SetLimit(max(k.Concurrency, 1))
	for i := 0; i < n && failures.Load() < maxFailures; i++ {
		if k.Concurrency > 1 {
			group.Go(func() error { return call(i) })
		} else {
			_ = call(i)
		}
	}
	_ = group.Wait() // No call returns an error.
	switch err := first.Load(); {
	case err == nil:
		return nil
	case failures.Load() >= maxFailures || ctx.Err() != nil:
		return fmt.Errorf("%w: %w", errAborted, *err)
	default:
		return *err
	}
}

const (
	// newestKept points are never thinned, and neither are the newest maxExempt of each special kind.
	newestKept, maxExempt = 12, 100
	// maxClockLead is how much later than the store expects it the next catalog may be written.
	maxClockLead = time.Hour
)

// spacing is the length of the periods in each of which 1 point of this age is kept. Each length divides the next, so
// the point that a longer period needs has survived the shorter ones.
func spacing(age time.Duration) time.Duration {
	switch {
	case age <= time.Hour:
		return 5 * time.Minute
	case age <= 24*time.Hour:
		return time.Hour
	case age <= 14*24*time.Hour: // A day would be a large part of a shorter history, and expire all at once.
		return 12 * time.Hour
	}
	return 24 * time.Hour
}

// update applies the erasures that are due, and retires the points that have expired or are thinned.
func (k Keeper) update(c *Catalog, now clustertime.Time, erasures []marks.Erasure) {
	c.Stopped = k.Keep == 0
	c.Points = slices.Clone(c.Points)
	c.correctFutureTimes(now.Ms)
	c.erase(slices.DeleteFunc(slices.Clone(erasures), func(e marks.Erasure) bool { return !e.Due(now.PassedMs()) }))
	wanted := k.wanted(c.Points, k.passedMs(*c, now))
	for i := range c.Points {
		if p := &c.Points[i]; wanted[i] {
			p.RetiredAtMs = 0
		} else if p.RetiredAtMs == 0 {
			p.RetiredAtMs = now.Ms
		}
	}
}

// correctFutureTimes lets an erasure select the points that a clock has dated ahead. Both the cluster's time and the
// store's must contradict a time, because a single slow clock would expose later points to an earlier erasure.
func (c *Catalog) correctFutureTimes(nowMs int64) {
	if c.head.Modified.IsZero() {
		return
	}
	latest := max(nowMs, c.head.Modified.UnixMilli())
	for i := range c.Points {
		c.Points[i].BeganAtMs = min(c.Points[i].BeganAtMs, latest)
	}
}

// passedMs returns the time by which points age. The store's clock must agree, because the points have to outlast
// a fault of the whole cluster, whose nodes may all share one host.
func (k Keeper) passedMs(c Catalog, now clustertime.Time) int64 {
	if c.head.Modified.IsZero() { // The catalog was lost. No point has an age until it is written again.
		return 0
	}
	return min(now.PassedMs(), c.head.Modified.Add(k.Period()+maxClockLead).UnixMilli())
}

// wanted returns which of the points to keep.
func (k Keeper) wanted(points []Point, nowMs int64) []bool {
	wanted := make([]bool, len(points))
	expired := func(p Point) bool { return nowMs-p.AtMs > max(p.KeepMs, k.Keep.Milliseconds()) }
	type slot struct {
		lengthMs, number int64
		whole            bool // A faulty point must not displace a whole one.
	}
	taken := map[slot]bool{}
	for i, p := range points {
		length := spacing(time.Duration(nowMs-p.AtMs) * time.Millisecond).Milliseconds()
		s := slot{length, p.AtMs / length, p.Omitted == "" && p.Damage == ""}
		if !expired(p) && !taken[s] {
			wanted[i], taken[s] = true, true
		}
	}
	var requested, beforeLoss int
	for i, p := range slices.Backward(points) {
		if p.RequestedAtMs != 0 {
			requested++
		}
		if p.BeforeLoss {
			beforeLoss++
		}
		exempt := i >= len(points)-newestKept || p.RequestedAtMs != 0 && requested <= maxExempt ||
			p.BeforeLoss && beforeLoss <= maxExempt
		isLast := i == len(points)-1 && k.Keep > 0 // New points may be failing.
		wanted[i] = wanted[i] || exempt && !expired(p) || isLast
	}
	return wanted
}
