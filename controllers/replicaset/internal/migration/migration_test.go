package migration

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestAPartitionWithoutAnIntactLeaderBlocksOnlyItsBrokers(t *testing.T) {
	for name, p := range map[string]metadata.PartitionRecord{
		"offline": {Replicas: []ident.NodeID{0, 1}, Leader: ident.NoNode},
		"corrupt": {Replicas: []ident.NodeID{0, 1}, Directories: []ident.UUID{ident.LostDirectory, ident.LostDirectory}},
	} {
		t.Run(name, func(t *testing.T) {
			g, snap := NewWithT(t), *fixture.WithOffsets(p)
			o := &operation{}
			o.Snapshot, o.View = snap, disruption.NewView(snap, voters.Step{})
			obstacle := func(id int32) string {
				node, _ := snap.Node(id)
				_, text := o.assess(node, usage{})
				return text
			}
			g.Expect(obstacle(1)).To(HavePrefix("partition __consumer_offsets-0 has no intact leader"))
			g.Expect(obstacle(2)).To(BeEmpty())
		})
	}
}
