package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/apitable"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/membudget/ledger"
	"github.com/highwater-io/highwater/pkg/replication"
)

// sessionShares holds the usage of each principal that has a session.
type sessionShares = ledger.Ledger[wire.Principal, sessionUsage]

type sessionUsage struct {
	bytes    int64
	sessions int
}

func (u sessionUsage) Plus(other sessionUsage) sessionUsage {
	return sessionUsage{u.bytes + other.bytes, u.sessions + other.sessions}
}

// sessionMemory is a fetch session's reservation. It never shrinks, because the session's map does not either.
type sessionMemory struct {
	quota       *membudget.Quota
	bytes       int64
	longestName int
	principal   wire.Principal
	shares      *sessionShares // nil if the principal may use the whole quota
}

func (h *fetchHandler) newSessionMemory(req *wire.Request) sessionMemory {
	switch {
	case h.tenancy.limitsToShare(req):
		return sessionMemory{quota: h.memory.Clients.Sessions, principal: req.Principal, shares: &h.sessions.shares}
	case req.Listener == wire.External:
		return sessionMemory{quota: h.memory.Clients.Sessions}
	}
	return sessionMemory{quota: h.memory.Peers.Sessions}
}

// grow extends the reservation for a session that has the given number of partitions after a request.
func (m *sessionMemory) grow(body *kmsg.FetchRequest, partitions int) bool {
	for i := range body.Topics {
		m.longestName = max(m.longestName, len(body.Topics[i].Topic))
	}
	needed := int64(len(body.Rack)) + int64(partitions)*int64(apitable.FetchPartitionBytes+m.longestName)
	if needed <= m.bytes {
		return true
	}
	if !m.withinShare(needed) || !m.quota.TryAcquire(needed-m.bytes) {
		return false
	}
	m.resize(needed)
	return true
}

func (m *sessionMemory) release() {
	m.quota.Release(m.bytes)
	m.resize(0)
}

// change returns what resizing this reservation adds to its principal's usage. An empty one counts as no session.
func (m *sessionMemory) change(bytes int64) sessionUsage {
	return sessionUsage{bytes: bytes - m.bytes, sessions: int(min(bytes, 1) - min(m.bytes, 1))}
}

func (m *sessionMemory) withinShare(bytes int64) bool {
	if m.shares == nil {
		return true
	}
	usage := m.shares.Of(m.principal).Plus(m.change(bytes))
	return usage.bytes <= membudget.PrincipalShare(m.quota.Capacity()) &&
		int64(usage.sessions) <= membudget.PrincipalShare(replication.DefaultSessionSlots)
}

func (m *sessionMemory) resize(bytes int64) {
	if m.shares != nil {
		m.shares.Add(m.principal, m.change(bytes))
	}
	m.bytes = bytes
}
