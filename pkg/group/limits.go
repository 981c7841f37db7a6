package group

import "github.com/highwater-io/highwater/pkg/kafka/journal"

// These checks precede a group's growth. Each emits LimitReached if it fails.

// memberFits checks a new member or subscription, which adds to the fields of usage with the same names.
func (g *group) memberFits(members, derived int64) bool {
	return g.withinChangeLimit(members) && g.admitted(g.account.AdmitMember(g.footprint(), members+derived))
}

func (g *group) rebalanceFits(growth int64) bool {
	return g.withinChangeLimit(growth) && g.admitted(g.account.AdmitRebalance(g.footprint(), growth))
}

func (g *group) topicsFit(growth int64) bool {
	return g.admitted(g.account.AdmitTopics(g.footprint(), growth))
}

// topicsWouldFit is topicsFit for a caller that has a smaller alternative. It records no rejection.
func (g *group) topicsWouldFit(growth int64) bool {
	return g.account.AdmitTopics(g.footprint(), growth) == nil
}

func (g *group) archiveFits(growth int64) bool {
	return g.admitted(g.account.AdmitArchive(g.footprint(), growth))
}

func (g *group) matchesFit(growth int64) bool {
	return g.withinChangeLimit(growth) && g.topicsFit(growth)
}

func (g *group) offsetsFit(growth int64, adds bool) bool {
	return g.admitted(g.account.AdmitOffsets(g.footprint(), growth, adds))
}

func (g *group) admitted(err error) bool {
	if err != nil {
		g.observe(LimitReached, "%v", err)
	}
	return err == nil
}

// roomForMember reports whether a group with the given number of members may have another.
func (g *group) roomForMember(members int) bool {
	if members >= MaxMembers {
		g.observe(LimitReached, "the group has the maximum of %d members; split the group", MaxMembers)
	}
	return members < MaxMembers
}

// withinChangeLimit reports whether the metadata of a group's members stays within MaxChangeBytes.
func (g *group) withinChangeLimit(growth int64) bool {
	if growth > 0 && g.usage.members+growth > MaxChangeBytes {
		g.observe(LimitReached,
			"the members' metadata and assignments exceed %d bytes; split the group", MaxChangeBytes)
		return false
	}
	return true
}

// offsetRecordBytes bounds the fixed fields of an offset's key and value.
const offsetRecordBytes = 64 + ownerFieldBytes + journal.RecordOverhead

// withinCommitLimit reports whether the records of a commit stay within MaxChangeBytes.
func (g *group) withinCommitLimit(commits []commit) bool {
	var size int64
	for _, c := range commits {
		size += offsetRecordBytes + int64(len(g.id)+len(c.topic)+len(c.value.metadata))
	}
	if size > MaxChangeBytes {
		g.observe(LimitReached,
			"an offset commit exceeds %d bytes; commit fewer partitions per request", MaxChangeBytes)
	}
	return size <= MaxChangeBytes
}
