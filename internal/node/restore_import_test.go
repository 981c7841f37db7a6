package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestVoterImportsTheMetadataOnceAllBrokersAreUnfenced(t *testing.T) {
	own, from := t.TempDir(), t.TempDir()
	source, err := objstore.NewDir(from)
	if err != nil {
		t.Fatal(err)
	}
	id, delta := ident.UUID{0: 1}, metadata.NewDelta(metadata.Empty())
	flag, err := json.Marshal(nodeapi.Tiering{
		Bucket:  nodeapi.Bucket{Provider: nodeapi.ProviderDirectory, Bucket: own},
		Restore: &nodeapi.Restore{From: nodeapi.Bucket{Provider: nodeapi.ProviderDirectory, Bucket: from}, Brokers: 2},
	})
	if err := errors.Join(err,
		delta.Replay(&metadata.TopicRecord{Name: "orders", TopicID: id}),
		delta.Replay(&metadata.PartitionRecord{TopicID: id, Replicas: []ident.NodeID{7, 8, 9}, LeaderEpoch: 4}),
		points.UploadMetadata(t.Context(), source, delta.Image(50, 1), ident.UUID{0: 8}, 1),
	); err != nil {
		t.Fatal(err)
	}
	c := emptyCluster(t)
	c.prepare(1, 2)
	for _, n := range c.nodes {
		n.config.Shared, n.config.TieredStorage = c.shared, string(flag)
	}
	t.Cleanup(c.stopAll)
	c.start(1000)
	c.start(0)
	c.waitReady(0)
	admin := kadm.NewClient(c.client())
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "early"); !errors.Is(err, kerr.LeaderNotAvailable) {
		t.Fatalf("CreateTopics before the import: %v", err)
	}

	c.start(1)
	c.eventually("the topic is restored", func() error {
		p, err := c.partition("orders")
		if err == nil && (p.LeaderEpoch < 10_004 || len(p.Replicas) != 2) {
			err = fmt.Errorf("the partition is %+v", p)
		}
		return err
	})
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "late"); err != nil {
		t.Fatalf("CreateTopics after the import: %v", err)
	}
}
