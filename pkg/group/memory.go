package group

import (
	"maps"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// Estimates of the memory that state takes besides its strings and byte slices. They allow for maps that have just grown.
const (
	groupOverhead        = 1024
	rosterOverhead       = 1536 // the maps of a group with members, each of which has room for 8 entries
	memberOverhead       = 512
	subscriptionOverhead = 160
	regexOverhead        = 256
	protocolOverhead     = 128
	nameOverhead         = 48  // a topic name in a list, or a topic id in a map
	topicIndexBytes      = 16  // a topic of a subscription while the assignor runs
	topicOverhead        = 512 // the map of a topic's offsets
	offsetOverhead       = 128
	pendingOverhead      = 256 // an offset in the maps of its group and its transaction
	producerOverhead     = 128
	partitionOverhead    = 136 // a partition in a target assignment, a current assignment and the map of owners
)

// listingFactor multiplies the strings that ListGroups returns. Charging for that response in advance keeps a list of all groups
// below a third of Memory's capacity, which is less than the limit on responses.
const listingFactor = 3

// usage is a group's estimated memory.
type usage struct {
	// members covers the members' ids, metadata, matching topics and classic assignments, and derived their indexes and
	// the assignments that the coordinator computes. Both are recomputed if stale is set.
	members, derived int64
	stale            bool
	// granted is the size, and seats the number of members, as of loading or as of the latest change after which the owner's
	// share was not used up.
	granted int64
	seats   int
	offsets int64
	// accounted is what the sums of the shard and the owner include, and peak the maximum of its bytes since the latest shrink.
	accounted tenantMemory
	peak      int64
}

// size is the memory that depends on the members.
func (u *usage) size() int64 { return u.members + u.derived }

// account brings the shard's memory up to date after a change to a group.
func (s *Shard) account(g *group) {
	u := &g.usage
	if u.stale {
		u.stale = false
		if g.consumer != nil {
			u.members, u.derived = g.consumer.bytes(g.id)
		} else {
			u.members, u.derived = g.classic.bytes(g.id), 0
		}
		if g.size() > 0 {
			u.derived += rosterOverhead
		}
	}
	var now tenantMemory
	exists := s.groups[g.id] == g
	if exists {
		now.bytes = groupBytes(g.id) + u.size() + u.offsets
	}
	s.groupBytes += now.bytes - u.accounted.bytes
	s.charge()
	if exists {
		s.regrant(g, u.accounted.bytes == 0)
		now.excess, now.vacated = max(u.size()-u.granted, 0), max(u.granted-u.size(), 0)
	}
	s.cfg.Tenants.replace(g.owner, u.accounted, now)
	u.accounted, u.peak = now, max(u.peak, now.bytes)
}

// shrink rebuilds a group's maps once its estimate has halved, because a map keeps the memory of deleted entries.
func (g *group) shrink() {
	u := &g.usage
	if u.accounted.bytes == 0 || u.accounted.bytes >= u.peak/2 {
		return
	}
	u.peak = u.accounted.bytes
	g.offsets, g.pending = rebuilt(g.offsets), rebuilt(g.pending)
	for topic, offsets := range g.offsets {
		g.offsets[topic] = rebuilt(offsets)
	}
	if c := g.consumer; c != nil {
		c.shrink()
		c.owners, c.support, c.regexes, c.subscriptions.lists = rebuilt(c.owners), rebuilt(c.support), rebuilt(c.regexes), rebuilt(c.subscriptions.lists)
	} else {
		g.classic.shrink()
		g.classic.support = rebuilt(g.classic.support)
	}
}

// rebuilt differs from maps.Clone, which keeps the capacity.
func rebuilt[K comparable, V any](m map[K]V) map[K]V { return maps.Collect(maps.All(m)) }

func (s *Shard) charge() {
	total := s.groupBytes + s.journal.Backlog() + int64(len(s.producers.byID))*producerOverhead
	if total > s.charged {
		s.cfg.Memory.Overdraw(total - s.charged)
	} else if total < s.charged {
		s.cfg.Memory.Release(s.charged - total)
	}
	s.charged = total
}

// available reports whether memory is free. Memory can tell only by lending it, and a share's reserve can be all that is free, so
// the shards take turns.
func (s *Shard) available(bytes int64) bool {
	s.cfg.Tenants.lock()
	defer s.cfg.Tenants.unlock()
	if !s.cfg.Memory.TryAcquire(bytes) {
		return false
	}
	s.cfg.Memory.Release(bytes) // account charges what the change really took
	return true
}

// roomForMember reports whether a group with the given number of members may have another.
func (s *Shard) roomForMember(id string, members int) bool {
	if members >= MaxMembers {
		s.observe(LimitReached, id, "the group has the maximum of %d members; split the group", MaxMembers)
	}
	return members < MaxMembers
}

// busy reports whether requests that add records must be rejected, because the partition does not keep up.
func (s *Shard) busy() bool {
	return s.journal.Stalled(s.now.Monotonic) || s.journal.Backlogged() && !s.available(1)
}

func groupBytes(id string) int64 { return groupOverhead + listingFactor*int64(len(id)) }

// idBytes is the cost of a member id. Each of a member's 3 records repeats it and the group id.
func idBytes(group, member string) int64 { return memberOverhead + 3*int64(len(group)+len(member)) }

func protocolBytes(protocols []record.Protocol) (total int64) {
	for _, p := range protocols {
		total += protocolOverhead + int64(len(p.Name)+len(p.Metadata))
	}
	return total
}

func nameBytes(names []string) (total int64) {
	for _, name := range names {
		total += nameOverhead + int64(len(name))
	}
	return total
}

// encodedNameBytes bounds the size of a list of names in a record or a response.
func encodedNameBytes(names []string) (total int64) {
	for _, name := range names {
		total += 3 + int64(len(name))
	}
	return total
}
