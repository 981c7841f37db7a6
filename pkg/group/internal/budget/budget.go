// Package budget charges groups to the broker's memory and to their principals, and decides whether a group may grow.
// It sees only sizes and counts, and never evicts anything. Package group documents the resulting limits.
package budget

import "github.com/highwater-io/highwater/pkg/membudget/ledger"

// Memory counts bytes against a capacity.
type Memory interface {
	TryAcquire(bytes int64) bool
	Overdraw(bytes int64)
	Release(bytes int64)
}

// Usage is the memory of a group, or of all groups of a principal.
type Usage struct {
	Bytes int64
	// Excess is the part of Bytes that comes from the principal's allowance.
	Excess int64
	// Vacated is memory that groups were granted and may take again, so the principal's other groups must leave it
	// free.
	Vacated int64
}

// Plus returns the sum.
func (u Usage) Plus(other Usage) Usage {
	return Usage{u.Bytes + other.Bytes, u.Excess + other.Excess, u.Vacated + other.Vacated}
}

func (u Usage) negated() Usage { return Usage{-u.Bytes, -u.Excess, -u.Vacated} }

// Pool is what the shards of a broker have in common.
type Pool struct {
	Memory     Memory
	Principals *ledger.Ledger[string, Usage]
	// Lock and Unlock guard Principals and each probe of Memory.
	Lock, Unlock func()
}

// Budget owns one shard's charge to a Pool. The shard's lock guards it and its accounts. The caller calls Charge when
// the overhead has changed, and finally closes every account and the budget.
type Budget struct {
	pool     Pool
	overhead func() int64
	groups   int64 // the sum of all accounts
	charged  int64 // to pool.Memory
}

// New returns an empty budget. overhead returns the shard's bytes that belong to no group.
func New(pool Pool, overhead func() int64) *Budget { return &Budget{pool: pool, overhead: overhead} }

// Charge brings the pool's memory up to date, even if that overdraws it.
func (b *Budget) Charge() {
	total := b.groups + b.overhead()
	if total > b.charged {
		b.pool.Memory.Overdraw(total - b.charged)
	} else if total < b.charged {
		b.pool.Memory.Release(b.charged - total)
	}
	b.charged = total
}

// Close returns the shard's memory.
func (b *Budget) Close() {
	b.pool.Memory.Release(b.charged)
	b.charged = 0
}

// Available reports whether memory is free. The only way to find out is to acquire it, and a probe can take all that is
// free, so the shards take turns.
func (b *Budget) Available(bytes int64) bool {
	b.pool.Lock()
	defer b.pool.Unlock()
	if !b.pool.Memory.TryAcquire(bytes) {
		return false
	}
	b.pool.Memory.Release(bytes) // Account.Update charges what the change really took
	return true
}

func (b *Budget) usageOf(principal string) Usage {
	b.pool.Lock()
	defer b.pool.Unlock()
	return b.pool.Principals.Of(principal)
}

func (b *Budget) add(principal string, change Usage) {
	if change == (Usage{}) {
		return
	}
	b.pool.Lock()
	defer b.pool.Unlock()
	b.pool.Principals.Add(principal, change)
}
