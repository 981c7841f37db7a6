package group

import (
	"maps"
	"time"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget/ledger"
)

// A principal earns one step of matching regular expressions per stepTime, and can save them up for stepBurst.
const (
	stepTime  = 50 * time.Nanosecond
	stepBurst = time.Second
)

// Tenants records what each principal uses in all shards of a node. The zero value is for shards on a single goroutine.
type Tenants struct {
	// Mutex is required if the shards run concurrently. A shard may call Memory while it holds it.
	Mutex interface {
		Lock()
		Unlock()
	}

	memory ledger.Ledger[string, budget.Usage]
	// earned is the time at which a principal will have earned the steps that it has spent.
	earned map[string]ident.Instant
}

func (t *Tenants) lock() {
	if t.Mutex != nil {
		t.Mutex.Lock()
	}
}

func (t *Tenants) unlock() {
	if t.Mutex != nil {
		t.Mutex.Unlock()
	}
}

func (t *Tenants) pool(memory Memory) budget.Pool {
	return budget.Pool{Memory: memory, Principals: &t.memory, Lock: t.lock, Unlock: t.unlock}
}

// steps returns how many steps a principal may spend. It is negative after an overrun.
func (t *Tenants) steps(principal string, now ident.Instant) int {
	t.lock()
	defer t.unlock()
	return int((stepBurst - max(t.earned[principal], now).Sub(now)) / stepTime)
}

func (t *Tenants) spend(principal string, now ident.Instant, steps int) {
	t.lock()
	defer t.unlock()
	if t.earned == nil {
		t.earned = map[string]ident.Instant{}
	}
	maps.DeleteFunc(t.earned, func(_ string, at ident.Instant) bool { return at <= now })
	t.earned[principal] = max(t.earned[principal], now).Add(time.Duration(steps) * stepTime)
}
