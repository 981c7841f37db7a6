package group

// A share limits a principal's memory in proportion to the memory that is still free, so no principal can take all of it, and
// the limit needs no knowledge of the other principals. Less urgent growth has a smaller share, which keeps abandoned offsets
// from crowding out running groups. Nothing is ever evicted.
type share struct {
	// own is how many times the free memory the principal may hold. Alone, it can fill own/(own+1) of the capacity.
	own int64
	// unowned is the same for loaded groups without an owner, which could be the principal's. 0 ignores them.
	unowned int64
}

var (
	// bulkShare is for more than smallOffsetsBytes of offsets in a group that is new or has no members.
	bulkShare = share{own: 3, unowned: 15}
	// startShare is for the first member of a group without offsets, and for the first few offsets of a group.
	startShare = share{own: 7, unowned: 31}
	// runningShare is for a group with members, for a member that resumes from offsets, and for replacing offsets.
	runningShare = share{own: 15}
)

const smallOffsetsBytes = 4 << 10

func (s *Shard) hasRoom(principal string, limit share, growth int64) bool {
	held := s.cfg.Tenants.memoryOf(principal)
	reserve := (held.bytes+growth)/limit.own + held.vacated
	if limit.unowned > 0 && principal != noOwner {
		reserve += s.cfg.Tenants.memoryOf(noOwner).bytes / limit.unowned
	}
	return s.available(growth + reserve)
}

// fits reports whether a group may grow. The group need not exist yet.
func (s *Shard) fits(id string, limit share, growth int64) bool {
	owner := s.caller
	if g := s.groups[id]; g != nil {
		owner = g.owner
	} else {
		growth += groupBytes(id)
	}
	if growth > 0 && !s.hasRoom(owner, limit, growth) {
		s.observe(LimitReached, id, "the groups of principal %q take %d bytes and may not grow by %d; delete unused groups or raise the node's memory limit",
			owner, s.cfg.Tenants.memoryOf(owner).bytes, growth)
		return false
	}
	return true
}

// membersFit reports whether the metadata of a group's members may grow.
func (s *Shard) membersFit(id string, growth int64) bool { return s.membershipFits(id, growth, 0) }

// membershipFits is membersFit for a change that also lets the computed assignments grow.
func (s *Shard) membershipFits(id string, members, derived int64) bool {
	g := s.groups[id]
	return s.withinChangeLimit(id, members) && (g != nil && g.hasVacancy() && s.tolerates(g, members+derived, 2) || s.fits(id, membersShare(g), members+derived))
}

// membersShare returns the share for a new member of a group that may be nil.
func membersShare(g *group) share {
	if g != nil && (!g.empty() || len(g.offsets) > 0) {
		return runningShare
	}
	return startShare
}

// withinChangeLimit reports whether the metadata of a group's members stays within MaxChangeBytes.
func (s *Shard) withinChangeLimit(id string, growth int64) bool {
	total := growth
	if g := s.groups[id]; g != nil {
		total += g.usage.members
	}
	if growth > 0 && total > MaxChangeBytes {
		s.observe(LimitReached, id, "the members' metadata and assignments exceed %d bytes; split the group", MaxChangeBytes)
		return false
	}
	return true
}

// offsetsShare returns the share for a commit to a group that may be nil. adds is set if the commit has new partitions.
func offsetsShare(g *group, growth int64, adds bool) share {
	if g != nil {
		if !adds || !g.empty() && len(g.offsets) > 0 {
			return runningShare
		}
		growth += g.usage.offsets
	}
	if growth <= smallOffsetsBytes {
		return startShare
	}
	return bulkShare
}
