package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/requestcost"
	"github.com/highwater-io/highwater/internal/membudget"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/wire"
)

// sessionShares holds the usage of each principal that has a session.
type sessionShares map[wire.Principal]sessionUsage

type sessionUsage struct {
	bytes    int64
	sessions int
}

// sessionMemory is a fetch session's reservation. It never shrinks, because the session's map does not either.
type sessionMemory struct {
	quota       *membudget.Quota
	bytes       int64
	longestName int
	principal   wire.Principal
	shares      sessionShares // nil if the principal may use the whole quota
}

func (b *Broker) newSessionMemory(req *wire.Request) sessionMemory {
	switch {
	case b.limitedToShare(req):
		return sessionMemory{quota: b.memory.Clients.Sessions, principal: req.Principal, shares: b.sessions.shares}
	case req.Listener == wire.External:
		return sessionMemory{quota: b.memory.Clients.Sessions}
	}
	return sessionMemory{quota: b.memory.Peers.Sessions}
}

// grow extends the reservation for a session that has the given number of partitions after a request.
func (m *sessionMemory) grow(body *kmsg.FetchRequest, partitions int) bool {
	for i := range body.Topics {
		m.longestName = max(m.longestName, len(body.Topics[i].Topic))
	}
	needed := int64(len(body.Rack)) + int64(partitions)*int64(requestcost.FetchPartitionBytes+m.longestName)
	if needed <= m.bytes {
		return true
	}
	usage := m.usageWith(needed)
	exceedsShare := usage.bytes > membudget.PrincipalShare(m.quota.Capacity()) ||
		int64(usage.sessions) > membudget.PrincipalShare(replication.DefaultSessionSlots)
	if m.shares != nil && exceedsShare || !m.quota.TryAcquire(needed-m.bytes) {
		return false
	}
	m.resize(needed)
	return true
}

func (m *sessionMemory) release() {
	m.quota.Release(m.bytes)
	m.resize(0)
}

// usageWith returns what the principal would use if this reservation had the given size.
func (m *sessionMemory) usageWith(bytes int64) sessionUsage {
	usage := m.shares[m.principal]
	usage.bytes += bytes - m.bytes
	usage.sessions += int(min(bytes, 1) - min(m.bytes, 1)) // a session counts while it has a reservation
	return usage
}

func (m *sessionMemory) resize(bytes int64) {
	if usage := m.usageWith(bytes); usage.sessions == 0 {
		delete(m.shares, m.principal)
	} else if m.shares != nil {
		m.shares[m.principal] = usage
	}
	m.bytes = bytes
}
