package budget

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/membudget/ledger"
)

// Growth is admitted if it fits either of 2 limits:
//
//   - The owner's share. Less urgent growth has a smaller one, so abandoned offsets cannot crowd out running groups.
//   - The owner's allowance. When the share is used up, or loading has overdrawn the memory, applications must still
//     rebalance and restart, because clients do not retry GROUP_MAX_SIZE_REACHED. Each group may therefore grow to
//     twice its grant, within an allowance for all groups of the principal.

// tier is the share for one kind of growth.
type tier struct {
	own ledger.Share
	// unowned applies to loaded groups without an owner, which could be the principal's. 0 ignores them.
	unowned ledger.Share
}

var (
	// bulk is for more than smallOffsetsBytes of offsets in a group that has no members or no offsets yet, and for archives.
	bulk = tier{own: 3, unowned: 15}
	// starting is for the first member of a group without offsets, and for the first few offsets of a group.
	starting = tier{own: 7, unowned: 31}
	// running is for a group with members, for a member that resumes from offsets, and for replacing offsets.
	running = tier{own: 15}
)

const (
	// smallOffsetsBytes is how much of a group's offsets counts as starting rather than bulk.
	smallOffsetsBytes = 4 << 10
	// resumeBytes covers a typical first member. Twice the group's offsets cover its partitions and topic names.
	resumeBytes = 16 << 10
)

// The allowance is 1/allowanceDivisor of a principal's memory, or minAllowanceBytes if that is more.
const (
	allowanceDivisor  = 32
	minAllowanceBytes = 512 << 10
)

// The parts of an allowance, as divisors. Half of it is kept for rebalances.
const wholeAllowance, halfAllowance = 1, 2

// Allowance returns how far the groups of a principal that holds the given bytes may together exceed their grants.
func Allowance(held int64) int64 { return max(held/allowanceDivisor, minAllowanceBytes) }

// AdmitMember checks a new member or subscription. It may use the allowance only if the member replaces one that has
// left, or resumes from the group's offsets.
func (a *Account) AdmitMember(g Group, growth int64) error {
	vacancy := g.Members < a.grant.members || g.Members == 0 && g.HasOffsets
	if vacancy && a.withinAllowance(g, growth, halfAllowance) {
		return nil
	}
	return a.checkShare(g, growth, memberTier(g))
}

// AdmitRebalance checks new metadata or assignments of current members.
func (a *Account) AdmitRebalance(g Group, growth int64) error {
	if a.withinAllowance(g, growth, wholeAllowance) {
		return nil
	}
	return a.checkShare(g, growth, running)
}

// AdmitTopics checks more topics and partitions for the current subscriptions.
func (a *Account) AdmitTopics(g Group, growth int64) error {
	if a.withinAllowance(g, growth, halfAllowance) {
		return nil
	}
	return a.checkShare(g, growth, running)
}

// AdmitArchive checks more archived records of a share group, which can do without the memory.
func (a *Account) AdmitArchive(g Group, growth int64) error { return a.checkShare(g, growth, bulk) }

// AdmitOffsets checks a commit. adds is set if it has new partitions.
func (a *Account) AdmitOffsets(g Group, growth int64, adds bool) error {
	switch {
	case !adds, !g.Empty && g.HasOffsets:
		return a.checkShare(g, growth, running)
	case g.OffsetBytes+growth <= smallOffsetsBytes:
		return a.checkShare(g, growth, starting)
	}
	return a.checkShare(g, growth, bulk)
}

func memberTier(g Group) tier {
	if g.Empty && !g.HasOffsets {
		return starting
	}
	return running
}

func (a *Account) checkShare(g Group, growth int64, t tier) error {
	if !g.Exists {
		growth += g.BaseBytes
	}
	if growth <= 0 {
		return nil
	}
	held := a.budget.usageOf(a.owner)
	needed := t.own.Needs(held.Bytes, growth) + held.Vacated
	if t.unowned > 0 && a.owner != NoOwner {
		needed += t.unowned.Needs(a.budget.usageOf(NoOwner).Bytes, 0)
	}
	if a.budget.Available(needed) {
		return nil
	}
	return fmt.Errorf("the groups of principal %q take %d bytes and may not grow by %d; "+
		"delete unused groups or raise the node's memory limit", a.owner, held.Bytes, growth)
}

func (a *Account) withinAllowance(g Group, growth, divisor int64) bool {
	size := g.MemberBytes + growth
	if size <= a.grant.bytes {
		return true
	}
	limit := 2 * a.grant.bytes
	if a.grant.members == 0 && g.HasOffsets {
		limit += resumeBytes + 2*g.OffsetBytes
	}
	held := a.budget.usageOf(a.owner)
	excess := held.Excess + size - max(g.MemberBytes, a.grant.bytes)
	return size <= limit && excess <= Allowance(held.Bytes)/divisor
}
