package tiering

import (
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func completedWorld(t *testing.T) *world {
	w := importedWorld(t, metadata.Recovered)
	w.upload(0, 0, 0, 10_000, nil)
	w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "")
	return w
}

func TestAnotherSourceAfterTheRestoreIsReported(t *testing.T) {
	w := completedWorld(t)
	w.RS.Spec.TieredStorage.Restore.From.Prefix = "other"
	w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "")
	if len(w.skipped) != 1 || !strings.Contains(w.skipped[0], "restore.from has no effect") {
		t.Errorf("the user reads %q", w.skipped)
	}
}

func TestRestoredNamesTheMirrorsOfReadOnlyTopics(t *testing.T) {
	w := completedWorld(t)
	id := ident.UUID{7}
	fixture.Commit(&w.Snapshot, &metadata.TopicRecord{Name: "copy", TopicID: id})
	fixture.Commit(&w.Snapshot, &metadata.PartitionRecord{TopicID: id, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, LeaderEpoch: marks.EpochGap})
	fixture.Commit(&w.Snapshot, &metadata.ConfigRecord{
		ResourceType: metadata.ResourceTopic, ResourceName: "copy", Name: mirrorlink.ConfigName,
		Value: new(mirrorlink.Link{Mirror: "from-east", State: mirrorlink.Copying}.String()),
	})
	for range 2 {
		w.expect(restored, hwv1alpha1.ReasonRestoreComplete, "read-only until a Mirror with its former name (from-east) promotes them")
		w.State.Image, w.Quorum = nil, nil // The operator restarts.
	}
}
