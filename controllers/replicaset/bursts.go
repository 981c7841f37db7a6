package replicaset

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/report"
)

const (
	// burstGap is the pause that ends a burst.
	burstGap = time.Second
	// burstDelay is how long a routine change waits during a burst.
	burstDelay = 2 * time.Second
)

// bursts detects that many Topics or Users of a ReplicaSet are being applied. Each reconciliation reads all topics, writes
// new totals and pauses the Topics' workers, so one for every few objects would slow the burst down. Changes of leaders, ISRs
// and brokers do not pass through it, but those of a topic's configs do. It is safe for concurrent use.
type bursts struct {
	mu  sync.Mutex
	all map[types.NamespacedName]burst
}

type burst struct {
	changes int
	last    time.Time
}

// delay counts a routine change, and returns how long it can wait. usual is the delay outside a burst.
func (b *bursts) delay(set types.NamespacedName, usual time.Duration, now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all == nil {
		b.all = map[types.NamespacedName]burst{}
	}
	current := burst{changes: 1, last: now}
	if before := b.all[set]; now.Sub(before.last) < burstGap {
		current.changes += before.changes
	}
	b.all[set] = current
	if current.changes > report.MassChange {
		return burstDelay
	}
	return usual
}

func (b *bursts) forget(set types.NamespacedName) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.all, set)
}
