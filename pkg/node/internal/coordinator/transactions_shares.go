package coordinator

import (
	"sync"

	"github.com/highwater-io/highwater/internal/membudget"
)

// A principal may hold a multiple of the memory that is still free, as with groups. Alone, it can fill 7/8 of the quota with
// ids, and 15/16 together with its open transactions. So idle ids cannot stop the transactions of existing ones, and no principal
// can take all the memory.
const (
	idleShare    = 7
	runningShare = 15
)

// transactionShares implements txn.Memory for all shards of a broker.
type transactionShares struct {
	quota *membudget.Quota

	mu   sync.Mutex
	held map[string]int64
}

func newTransactionShares(quota *membudget.Quota) *transactionShares {
	return &transactionShares{quota: quota, held: map[string]int64{}}
}

func (s *transactionShares) Fits(owner string, bytes int64, running bool) bool {
	share := int64(idleShare)
	if running {
		share = runningShare
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes+(s.held[owner]+bytes)/share <= s.quota.Capacity()-s.quota.Used()
}

func (s *transactionShares) Charge(owner string, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held[owner] += bytes; s.held[owner] == 0 {
		delete(s.held, owner)
	}
	if bytes >= 0 {
		s.quota.Overdraw(bytes)
	} else {
		s.quota.Release(-bytes)
	}
}
