package coordinator

import (
	"sync"

	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/membudget/ledger"
	"github.com/highwater-io/highwater/pkg/txn"
)

// A principal may hold a multiple of the memory that is still free, as with groups. Alone, it can fill 7/8 of the quota with
// ids, and 15/16 together with its open transactions. So idle ids cannot stop the transactions of existing ones, and no principal
// can take all the memory.
const (
	idleShare    = 7
	runningShare = 15
)

// growthDivisor determines the part of the quota that a principal's new transactions leave to its open ones.
const growthDivisor = 32

// transactionShares implements txn.Memory for all shards of a broker.
type transactionShares struct {
	quota *membudget.Quota

	mu    sync.Mutex
	total transactionUsage
	held  ledger.Ledger[string, transactionUsage]
}

// transactionUsage is in bytes.
type transactionUsage struct{ ids, open int64 }

func (u transactionUsage) Plus(other transactionUsage) transactionUsage {
	return transactionUsage{u.ids + other.ids, u.open + other.open}
}

func newTransactionShares(quota *membudget.Quota) *transactionShares {
	return &transactionShares{quota: quota}
}

func (s *transactionShares) Fits(owner string, bytes int64, purpose txn.Purpose) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	own, all := s.held.Of(owner), s.total
	capacity := s.quota.Capacity()
	share := ledger.Share(idleShare)
	var reserve int64
	switch purpose {
	case txn.NewID:
	case txn.NewIDLater:
		own.open, all.open = 0, 0
	case txn.NewTransaction:
		reserve = min(own.open, capacity/growthDivisor) // The open ones may still have to grow, and free nothing until they have.
		fallthrough
	case txn.MorePartitions:
		// A failover can load any amount of ids. That must not stop the transactions of all of them.
		most := capacity / (idleShare + 1) * idleShare
		own.ids, all.ids, share = min(own.ids, most), min(all.ids, most), runningShare
	}
	return share.Needs(own.ids+own.open, bytes)+reserve <= capacity-all.ids-all.open
}

func (s *transactionShares) Charge(owner string, ids, open int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change := transactionUsage{ids, open}
	s.total = s.total.Plus(change)
	s.held.Add(owner, change)
	if bytes := ids + open; bytes >= 0 {
		s.quota.Overdraw(bytes)
	} else {
		s.quota.Release(-bytes)
	}
}
