package coordinator

import (
	"testing"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestARestoredOffsetNeverReplacesAnother(t *testing.T) {
	withRig(t, func(r *rig) {
		restore := func(offset ident.Offset, want nodeapi.RestoredCommit) {
			r.t.Helper()
			got, err := r.groups.CommitRestored(r.t.Context(), group.OffsetsTopic, []nodeapi.RestoredOffset{{Group: "g", Offset: offset}})
			if err != nil || got != want {
				r.t.Fatalf("offset %d: got %+v and %v, want %+v", offset, got, err, want)
			}
		}
		restore(7, nodeapi.RestoredCommit{})
		restore(7, nodeapi.RestoredCommit{})
		restore(9, nodeapi.RestoredCommit{Differs: true})
		r.expectOffset(7)
	})
}

func TestAGroupWithMembersGetsNoRestoredOffset(t *testing.T) {
	withRig(t, func(r *rig) {
		r.heartbeat("g", 0)
		got, err := r.groups.CommitRestored(r.t.Context(), group.OffsetsTopic, []nodeapi.RestoredOffset{{Group: "g", Offset: 7}})
		if err != nil || !got.Active {
			r.t.Errorf("got %+v and %v", got, err)
		}
	})
}
