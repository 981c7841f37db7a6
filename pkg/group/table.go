package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// groupTable owns the set of a shard's groups. The shard's lock guards it.
type groupTable struct {
	env  *env
	byID map[string]*group
	// removed is the latest record that deleted a group. Reporting that a group has no offsets waits for it.
	removed journal.Sequence
}

// find returns a group. For an unknown id it returns an empty classic group that does not exist yet, so that a rejected
// request leaves nothing behind. The caller passes a group that it may have created to settle.
func (t *groupTable) find(id string) *group {
	if g := t.byID[id]; g != nil {
		return g
	}
	return &group{
		env: t.env, id: id, protocol: newClassicGroup(), offsets: newOffsetTable(id), offsetsWritten: t.removed,
		wake: ident.Never, timer: -1, account: t.env.budget.Open(budget.NoOwner), usage: usage{stale: true},
	}
}

// settle ends a request that can create its group.
func (t *groupTable) settle(g *group) {
	if g.exists {
		t.byID[g.id] = g
		g.settle()
	}
}

// getOrCreate adds a group without checking the limits, which only loading may do.
func (t *groupTable) getOrCreate(id string) *group {
	g := t.find(id)
	if !g.exists {
		g.exists = true
		t.byID[id] = g
	}
	return g
}

// remove deletes an empty group and its offsets. The caller then settles the group.
func (t *groupTable) remove(g *group) {
	g.deleteOffsets(everyOffset)
	g.deletePending(everyOffset)
	g.protocol.erase(g)
	g.cancelTimer()
	g.exists = false
	delete(t.byID, g.id)
	t.removed = g.written
}

func (t *groupTable) sorted() []*group {
	return slices.SortedFunc(maps.Values(t.byID), func(a, b *group) int { return strings.Compare(a.id, b.id) })
}

// each applies a change to every group, in a fixed order.
func (t *groupTable) each(change func(*group)) {
	for _, g := range t.sorted() {
		change(g)
		g.settle()
	}
}
