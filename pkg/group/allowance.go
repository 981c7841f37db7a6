package group

// When a principal's share is used up, or loading has overdrawn the memory, its applications must still be able to rebalance and
// restart, because clients do not retry GROUP_MAX_SIZE_REACHED. Each group may therefore grow to twice the size that it was
// granted, within an allowance for all groups of the principal.

// The allowance is 1/excessDivisor of a principal's memory, or minExcessBytes if that is more.
const (
	excessDivisor  = 32
	minExcessBytes = 512 << 10
)

// resumeBytes covers a typical first member. Its partitions and topic names are covered by twice the group's offsets.
const resumeBytes = 16 << 10

// regrowthBytes bounds the room that a group needs before it gives up memory that it was granted and no longer uses.
const regrowthBytes = 64 << 10

// regrant makes a group's size its granted size, unless its owner's share is used up. A group that has shrunk keeps its grant
// until it could grow back without it.
func (s *Shard) regrant(g *group, first bool) {
	u := &g.usage
	if u.size() == u.granted && g.size() == u.seats {
		return
	}
	regrowth := min(max(u.granted-u.size(), 1), regrowthBytes)
	if first || s.available(regrowth+(s.cfg.Tenants.memoryOf(g.owner).bytes+regrowth)/membersShare(g).own) {
		u.granted, u.seats = u.size(), g.size()
	}
}

// hasVacancy reports whether a new member would replace one that has left, or resume from the group's offsets.
func (g *group) hasVacancy() bool {
	return g.size() < g.usage.seats || g.size() == 0 && len(g.offsets) > 0
}

// tolerates reports whether growth is within the group's limit and within 1/divisor of its owner's allowance.
func (s *Shard) tolerates(g *group, growth, divisor int64) bool {
	u := &g.usage
	limit := 2 * u.granted
	if u.seats == 0 && len(g.offsets) > 0 {
		limit += resumeBytes + 2*u.offsets
	}
	owner, size := s.cfg.Tenants.memoryOf(g.owner), u.size()+growth
	return size <= u.granted ||
		size <= limit && owner.excess+size-max(u.size(), u.granted) <= max(owner.bytes/excessDivisor, minExcessBytes)/divisor
}

// updateFits is membersFit for the rebalance of current members, which may use the whole allowance.
func (s *Shard) updateFits(g *group, growth int64) bool {
	return s.withinChangeLimit(g.id, growth) && (s.tolerates(g, growth, 1) || s.fits(g.id, runningShare, growth))
}

// topicsFit reports whether a group may grow by the topics and partitions that its members subscribe to.
func (s *Shard) topicsFit(g *group, growth int64) bool {
	return s.tolerates(g, growth, 2) || s.fits(g.id, runningShare, growth)
}
