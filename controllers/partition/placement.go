package partition

import (
	"hash/fnv"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement"
)

// placerFor returns the Placer that changes the replication factor of one partition.
//
// The Partitions of a topic are reconciled concurrently, often from the same metadata, so each would choose the same
// emptiest broker. Instead, each first repeats the choices of the lower indexes that have yet to change.
func (f family) placerFor(index int32, factor int, brokers []placement.Broker, image *metadata.Image) *placement.Placer {
	// A partition that is about to shrink counts with its first replicas, which it keeps unless there is a reason not to.
	expected := func(i int32, p *metadata.Partition) []ident.NodeID {
		target := p.Target()
		if i == index || f.leavesPlacement(i) {
			return target[:min(len(target), factor)]
		}
		return target
	}
	own, others := placement.Load{}, placement.Load{}
	for topic := range image.Topics() {
		for i, p := range topic.Partitions() {
			if topic.Name == f.topic {
				own.Add(expected(i, p), 1)
			} else {
				others.Add(p.Target(), 1)
			}
		}
	}
	seed := fnv.New64a()
	seed.Write([]byte(f.topic))
	pl := placement.NewPlacer(brokers, own, others.Plus(own), seed.Sum64())
	for i := range index {
		if p := f.partition(i); p != nil && f.leavesPlacement(i) && len(p.Replicas)-len(p.Removing) != factor {
			pl.Forget(expected(i, p))
			pl.Change(stateOf(p, p.Target()), factor)
		}
	}
	pl.Forget(expected(index, f.partition(index)))
	return pl
}

// leavesPlacement reports whether the index has a Partition that leaves the choice of brokers to the operator. All
// Partitions of a Topic do, but the family has only 2 of them.
func (f family) leavesPlacement(index int32) bool {
	return f.owner != nil || f.claims[index] != nil && len(f.claims[index].Spec.Assignment) == 0
}

func stateOf(p *metadata.Partition, replicas []ident.NodeID) placement.Partition {
	return placement.Partition{Replicas: replicas, Adding: p.Adding, ISR: p.ISR, Leader: p.Leader}
}
