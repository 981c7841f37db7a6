package simulator

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
)

// groupGrant ties an assignment to the membership under which the coordinator sent it. The zero value is never honored.
type groupGrant struct {
	memberID string
	removals int
}

// granted is called when a shard sends a response that can carry or confirm an assignment.
func (s *groupSim) granted(c *shard, app *groupApp, memberID string) groupGrant {
	l := &app.ledger
	if memberID == "" || c.deposed() {
		return groupGrant{}
	}
	if _, ok := l.epochs[memberID]; !ok && !l.classic[memberID] {
		// One batch can both add and remove a member.
		if l.removals[memberID] == 0 {
			s.fail("GrantStays: node %d sent an assignment to %s, which is not in the committed state of group %s", c.n.id, memberID, app.id)
		}
		return groupGrant{}
	}
	return groupGrant{memberID, l.removals[memberID]}
}

// honors reports whether the member has remained in the group since a grant.
func (l *groupLedger) honors(g groupGrant) bool {
	return g.memberID != "" && l.removals[g.memberID] == g.removals
}

// owner returns a process other than except that consumes a partition and has not been removed, or nil.
func (app *groupApp) owner(p groupPartition, except *groupMember) *groupMember {
	for _, m := range app.members {
		if m != except && slices.Contains(m.owned, p) && app.ledger.honors(m.grant) {
			return m
		}
	}
	return nil
}

// checkOwners is called when a process has changed the partitions that it consumes.
func (s *groupSim) checkOwners(m *groupMember) {
	l := &m.app.ledger
	if !l.honors(m.grant) {
		return
	}
	for _, p := range m.owned {
		if other := m.app.owner(p, m); other != nil {
			s.fail("SingleOwner: %v is consumed by %s (%s) in generation %d and by %s (%s) in generation %d",
				p, m.name, m.id, m.generation, other.name, other.id, other.generation)
		}
		if last := l.lastOwner[p]; last != nil && last != m {
			s.tally.Handovers++
			if !last.exited && slices.Contains(last.owned, p) {
				s.tally.ZombieOverlaps++
			}
		}
		l.lastOwner[p] = m
	}
}

// unstable returns why a group has not converged, or "".
func (s *groupSim) unstable(app *groupApp) string {
	c := s.activeShard(app.log)
	if c == nil {
		return "it has no coordinator"
	}
	if len(app.members) != len(app.slots) {
		return "an instance is down"
	}
	summaries := c.groups().Summaries()
	i := slices.IndexFunc(summaries, func(g group.Summary) bool { return g.Group == app.id })
	if i < 0 {
		return "it does not exist"
	}
	if g := summaries[i]; g.State != "Stable" || g.Members != len(app.slots) {
		return fmt.Sprintf("it is %s with %d of %d members", g.State, g.Members, len(app.slots))
	}
	for _, m := range app.members {
		if m.leaving || m.classic != nil && m.classic.mustRejoin() || m.consumer != nil && !slices.Equal(m.topics, m.consumer.sentTopics) {
			return m.name + " has yet to rejoin"
		}
		if len(m.owned) > 0 && !s.quiet && m.committedAt < s.q.check.healedAt {
			return m.name + " has not committed"
		}
		subscribed := partitionsOf(s.image, m.topics)
		if extra := without(m.owned, subscribed); len(extra) > 0 {
			return fmt.Sprintf("%s consumes %v without a subscription", m.name, extra)
		}
		for _, p := range subscribed {
			if app.owner(p, nil) == nil {
				return fmt.Sprintf("no member consumes %v", p)
			}
		}
	}
	return ""
}

// checkReload loads the leader's log into a second shard, and compares a stable group in both.
func (s *groupSim) checkReload(app *groupApp) {
	live := s.activeShard(app.log)
	loaded := newShard(live.n, live.p, live.epoch)
	for chunk, _ := loaded.read(); len(chunk) > 0; chunk, _ = loaded.read() {
		if err := loaded.groups().Load(chunk); err != nil {
			s.fail("Reload: node %d cannot load partition %d: %v", live.n.id, live.p.index, err)
			return
		}
	}
	loaded.machine.start(loaded.now())
	s.serveOffsetFetch(loaded, app, loaded.now(), func(*kmsg.OffsetFetchResponseGroup, *kerr.Error) {})
	describe := func(c *shard) []any {
		return []any{c.groups().DescribeGroup(app.id, 6), c.groups().DescribeConsumerGroup(app.id)}
	}
	if want, got := describe(live), describe(loaded); !live.groups().HasWrites() && !reflect.DeepEqual(got, want) {
		s.fail("Reload: group %s is %+v, but its records describe %+v", app.id, want, got)
	}
	loaded.close()
}
