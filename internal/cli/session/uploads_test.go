package session

import (
	"maps"
	"testing"

	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestOnlyTheCurrentLeaderReportsUploads(t *testing.T) {
	image := gatetest.Image(gatetest.Partition{Replicas: gatetest.IDs{0, 1}, ISR: gatetest.IDs{0, 1}})
	topic, _ := image.Topic("t0")
	current := nodeapi.TieredPartition{TopicID: topic.ID, RemoteBytes: 7}
	got := uploadsOf(image, map[int32]NodeResult[nodeapi.TieringReport]{
		0: {Value: nodeapi.TieringReport{Partitions: []nodeapi.TieredPartition{
			current, {TopicID: topic.ID, LeaderEpoch: 3}, {TopicID: topic.ID, Index: 1}, {TopicID: topic.ID, Index: -1}, {TopicID: ident.UUID{9}},
		}}},
		1: {Value: nodeapi.TieringReport{Partitions: []nodeapi.TieredPartition{{TopicID: topic.ID}}}},
	})
	if want := (Uploads{{Topic: "t0"}: current}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
