package coordinator

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestARestoredOffsetNeverReplacesAnother(t *testing.T) {
	for _, share := range []bool{false, true} {
		withRig(t, func(r *rig) {
			restore := func(offset ident.Offset, share bool, want nodeapi.RestoredCommit) {
				r.t.Helper()
				offsets := []nodeapi.RestoredOffset{{Group: "g", Offset: offset, Share: share}}
				if got, err := r.groups.CommitRestored(r.t.Context(), group.OffsetsTopic, offsets); err != nil || got != want {
					r.t.Fatalf("%+v: got %+v and %v, want %+v", offsets, got, err, want)
				}
			}
			restore(7, share, nodeapi.RestoredCommit{})
			restore(9, share, nodeapi.RestoredCommit{Differs: true})
			restore(9, !share, nodeapi.RestoredCommit{Incompatible: true})
			restore(7, share, nodeapi.RestoredCommit{})
			if !share {
				r.expectOffset(7)
			}
		})
	}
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
