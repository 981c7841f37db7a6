package group

import (
	"maps"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// Estimates of the memory that state takes besides its strings and byte slices. They allow for maps that have just
// grown.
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
	shareStateOverhead   = 192 // a partition of a share group
	shareRangeBytes      = 24
	shareRunBytes        = 256 // a run of archived records, while its record is loaded
	partitionOverhead    = 136 // a partition in a target assignment, a current assignment and the map of owners
)

// listingFactor multiplies the strings that ListGroups returns. Charging for that response in advance keeps a list of
// all groups below a third of Memory's capacity, which is less than the limit on responses.
const listingFactor = 3

// usage is the estimated memory of a group's members.
type usage struct {
	// members covers the members' ids, metadata, matching topics and classic assignments, and derived their indexes and
	// the assignments that the coordinator computes. Both are recomputed if stale is set.
	members, derived int64
	stale            bool
	// peak is the most that the group was charged since the latest shrink.
	peak int64
}

// resized notes that the members' memory has changed. Storing a record implies it.
func (g *group) resized() { g.usage.stale = true }

// footprint describes the group to its account. The members' bytes are those of the latest charge.
func (g *group) footprint() budget.Group {
	return budget.Group{
		Exists: g.exists, Empty: g.protocol.empty(), Members: g.protocol.size(),
		BaseBytes: groupBytes(g.id), MemberBytes: g.usage.members + g.usage.derived,
		HasOffsets: len(g.offsets.committed) > 0, OffsetBytes: g.offsets.bytes,
	}
}

// charge brings the group's account up to date.
func (g *group) charge() {
	u := &g.usage
	if u.stale {
		u.stale = false
		u.members, u.derived = g.protocol.bytes(g.id)
		if g.protocol.size() > 0 {
			u.derived += rosterOverhead
		}
	}
	g.account.Update(g.footprint())
	u.peak = max(u.peak, g.account.Bytes())
}

// shrink rebuilds a group's maps once its estimate has halved, because a map keeps the memory of deleted entries.
func (g *group) shrink() {
	charged := g.account.Bytes()
	if charged == 0 || charged >= g.usage.peak/2 {
		return
	}
	g.usage.peak = charged
	g.offsets.shrink()
	g.protocol.shrink()
}

// rebuilt differs from maps.Clone, which keeps the capacity.
func rebuilt[K comparable, V any](m map[K]V) map[K]V { return maps.Collect(maps.All(m)) }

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
