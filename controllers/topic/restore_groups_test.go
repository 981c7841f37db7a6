package topic

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
)

// coordinators has a group in each source partition. Broker 1 coordinates all, and broker 2 is down.
type coordinators struct {
	groups    []string
	results   map[string]nodeapi.RestoredCommit
	invalid   map[int32]string
	reads     int
	committed []string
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
