package topic

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// coordinators has a group in each source partition. Broker 1 coordinates all, and broker 2 is down.
type coordinators struct {
	groups    []string
	results   map[string]nodeapi.RestoredCommit
	invalid   map[int32]string
	reads     int
	committed []string
	// While hung is set, every commit times out.
	hung     bool
	timeouts int
}

func (c *coordinators) RestoredOffsets(_ context.Context, broker ident.NodeID, _ ident.UUID, index int32) (nodeapi.RestoredOffsets, error) {
	if broker == 2 {
		return nodeapi.RestoredOffsets{}, errors.New("connection refused")
	}
	if c.reads++; c.invalid[index] != "" {
		return nodeapi.RestoredOffsets{Invalid: c.invalid[index]}, nil
	}
	return nodeapi.RestoredOffsets{Offsets: []nodeapi.RestoredOffset{{Group: c.groups[index], Offset: 7}}}, nil
}

func (c *coordinators) CommitRestored(_ context.Context, broker ident.NodeID, _ ident.UUID, offsets []nodeapi.RestoredOffset) (nodeapi.RestoredCommit, error) {
	if c.hung {
		c.timeouts++
		return nodeapi.RestoredCommit{}, context.DeadlineExceeded
	}
	if broker != 1 {
		return nodeapi.RestoredCommit{Coordinator: new(ident.NodeID(1))}, nil
	}
	result := c.results[offsets[0].Group]
	if !result.Active {
		c.committed = append(c.committed, offsets[0].Group)
	}
	return result, nil
}

func TestRoundsRetryOnlyWhatRemainsOfATenantsGroups(t *testing.T) {
	c := &coordinators{
		groups:  []string{"shop.idle", "shop.busy", "bank.idle", "shop.late"},
		results: map[string]nodeapi.RestoredCommit{"shop.busy": {Active: true}}, invalid: map[int32]string{3: "an object is missing"},
	}
	tenant := newRestoreCase(t)
	tenant.asTenant()
	g := newGroupRestore(ident.UUID{1}, 4)
	round := func() groupsProgress {
		return g.round(t.Context(), c, []ident.NodeID{2, 0, 1}, tenant.observe().grant().CoversGroup)
	}
	if got := round(); !got.pending || got.failure == nil {
		t.Errorf("with a broker that is down: %+v", got)
	}
	if got := round(); got.pending || got.invalid == "" || !slices.Equal(got.active, []string{"shop.busy"}) {
		t.Errorf("with the next broker: %+v", got)
	}
	c.invalid, c.results["shop.busy"] = nil, nodeapi.RestoredCommit{Differs: true}
	if got := round(); got.pending || got.invalid != "" || len(got.active) > 0 || !slices.Equal(got.differing, []string{"shop.busy"}) {
		t.Errorf("without obstacles: %+v", got)
	}
	if want := []string{"shop.idle", "shop.busy", "shop.late"}; !slices.Equal(c.committed, want) || c.reads != 5 {
		t.Errorf("committed %v after %d reads, want %v after 5", c.committed, c.reads, want)
	}
}

func everyGroup(string) bool { return true }

func TestAnOffsetThatFitsNoRequestIsSkippedAndNamed(t *testing.T) {
	large := strings.Repeat("g", nodeapi.MaxRestoredCommitBytes)
	c := &coordinators{groups: []string{large, "small"}}
	got := newGroupRestore(ident.UUID{1}, 2).round(t.Context(), c, []ident.NodeID{1}, everyGroup)
	if got.pending || !slices.Equal(got.oversized, []string{large}) || !slices.Equal(c.committed, []string{"small"}) {
		t.Errorf("pending: %t, skipped %.9q, committed %.9q", got.pending, got.oversized, c.committed)
	}
}

func TestATimeoutEndsTheRound(t *testing.T) {
	c, g := &coordinators{groups: []string{"a", "b", "c"}, hung: true}, newGroupRestore(ident.UUID{1}, 3)
	if got := g.round(t.Context(), c, []ident.NodeID{0, 1}, everyGroup); !got.pending || c.timeouts != 1 {
		t.Errorf("got %+v after %d timeouts", got, c.timeouts)
	}
	c.hung = false
	if got := g.round(t.Context(), c, []ident.NodeID{0, 1}, everyGroup); got.pending || !slices.Equal(c.committed, c.groups) {
		t.Errorf("got %+v, and committed %v", got, c.committed)
	}
}
