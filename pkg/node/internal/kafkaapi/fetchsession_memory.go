package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/requestcost"
	"github.com/highwater-io/highwater/internal/membudget"
	"github.com/highwater-io/highwater/pkg/wire"
)

// sessionMemory is a fetch session's reservation. It never shrinks, because the session's map does not either.
type sessionMemory struct {
	quota       *membudget.Quota
	bytes       int64
	longestName int
}

func newSessionMemory(budget *membudget.Budget, listener wire.Listener) sessionMemory {
	if listener == wire.External {
		return sessionMemory{quota: budget.Clients.Sessions}
	}
	return sessionMemory{quota: budget.Peers.Sessions}
}

// grow extends the reservation for a session that has the given number of partitions after a request.
func (m *sessionMemory) grow(body *kmsg.FetchRequest, partitions int) bool {
	for i := range body.Topics {
		m.longestName = max(m.longestName, len(body.Topics[i].Topic))
	}
	needed := int64(len(body.Rack)) + int64(partitions)*int64(requestcost.FetchPartitionBytes+m.longestName)
	if needed > m.bytes {
		if !m.quota.TryAcquire(needed - m.bytes) {
			return false
		}
		m.bytes = needed
	}
	return true
}

func (m *sessionMemory) release() {
	m.quota.Release(m.bytes)
	m.bytes = 0
}
