package retention

import (
	"errors"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestVolumesAreDeletedOnlyByTheLiveSpec(t *testing.T) {
	retain, remove := hwv1alpha1.VolumesRetain, hwv1alpha1.VolumesDelete
	edits := []*hwv1alpha1.VolumeRetention{&remove, &retain, &remove, nil}
	version := func(i int) *resolved.ReplicaSet {
		rs := fixture.Healthy().RS
		rs.Generation, rs.Spec.Storage.Retention, rs.Finalizers = int64(i), edits[i], []string{volumesFinalizer}
		return rs
	}
	for live := range edits {
		for cached := range live + 1 {
			server := &fixture.LiveObjects{RS: version(live), PVC: specs.Claim(version(0), specs.Node{}, specs.ClusterID("a"), fixture.Directory(0), 0)}
			if err := Finalize(t.Context(), fixture.API(version(cached), server, server)); err != nil && !errors.Is(err, kube.ErrStale) {
				t.Fatal(err)
			}
			if want := cached == live && edits[live] == &remove; server.Deleted != want {
				t.Errorf("live generation %d, cached %d: deleted %v, want %v", live, cached, server.Deleted, want)
			}
		}
	}
}
