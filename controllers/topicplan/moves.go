package topicplan

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement"
)

// maxReassignments bounds the requests of one reconciliation, each of which is planned over all partitions of the
// cluster. Their results trigger the next one.
const maxReassignments = 32

// nextReassignments chooses up to maxReassignments of the sorted indexes, which it reorders. Half are the lowest, so
// that the reported rejection stays the same. The rest vary with the seed, so that rejected ones cannot starve others.
func nextReassignments(indexes []int32, seed int64) []int32 {
	if len(indexes) <= maxReassignments {
		return indexes
	}
	rest := indexes[maxReassignments/2:]
	random := rand.New(rand.NewPCG(uint64(seed), 0)) //nolint:gosec // for fairness, not secrecy
	random.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	slices.Sort(indexes[:maxReassignments])
	return indexes[:maxReassignments]
}

func (d Desired) planMoves(image *metadata.Image, topic *metadata.Topic, mayHold func(ident.NodeID) bool) (requests []Request) {
	differing := slices.DeleteFunc(slices.Clone(d.Indexes), func(index int32) bool { return !d.Reassigns(image, index) })
	for _, index := range nextReassignments(differing, d.Now.Unix()) {
		requests = append(requests, d.planMove(image, topic, index, mayHold))
	}
	return requests
}

// Reassigns reports whether a partition exists, and neither has the replicas that d requires nor is on its way there.
func (d Desired) Reassigns(image *metadata.Image, index int32) bool {
	topic, exists := image.Topic(d.Name)
	if !exists {
		return false
	}
	partition, exists := topic.Partition(index)
	if !exists {
		return false
	}
	target := partition.Target()
	if pinned := d.Assignments[index]; len(pinned) > 0 {
		return !slices.Equal(brokerlist.Of(target), pinned)
	}
	return d.Factor != 0 && (int(d.Factor) != len(target) || partition.Reassigning() && len(registeredOf(image, target)) < len(target))
}

// registeredOf leaves out the nodes that are not registered: the controller takes no assignment that names one, and a
// move that waits for one never ends.
func registeredOf(image *metadata.Image, nodes []ident.NodeID) []ident.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(id ident.NodeID) bool {
		_, registered := image.Broker(id)
		return !registered
	})
}

func (d Desired) planMove(image *metadata.Image, topic *metadata.Topic, index int32, mayHold func(ident.NodeID) bool) Request {
	if pinned := d.Assignments[index]; len(pinned) > 0 {
		return Request{Move: &Move{index, pinned}}
	}
	partition, _ := topic.Partition(index)
	factor, from := int(d.Factor), registeredOf(image, partition.Target())
	switch original := registeredOf(image, brokerlist.Without(partition.Replicas, partition.Adding)); {
	case len(original) == factor: // This cancels the reassignment.
		from = original
	case len(from) < factor: // A replica that was to be removed already has the records.
		from = registeredOf(image, partition.Replicas)
	}
	brokers := slices.DeleteFunc(placement.Brokers(image), func(b placement.Broker) bool { return !mayHold(b.ID) })
	chosen := brokerlist.Of(placerFor(image, topic, index, factor, brokers).Change(stateOf(partition, from), factor))
	// A replica on a broker that is being removed does not count towards an increase, which would otherwise reach only the
	// partitions that still have one.
	raised := factor > len(partition.Target()) && factor > len(partition.Replicas)-len(partition.Adding)
	if len(chosen) != factor || raised && factor > len(brokers) {
		return Request{Impossible: &cluster.RefusedError{Code: kerr.InvalidReplicationFactor, Message: fmt.Sprintf(
			"replication factor %d exceeds the %d available brokers: lower it or increase the ReplicaSet's replicas", factor, len(brokers))}}
	}
	return Request{Move: &Move{index, chosen}}
}

// placerFor returns the Placer that changes the replication factor of one partition.
//
// The partitions of a topic are often planned from the same metadata, so each would choose the same emptiest broker.
// Instead, each first repeats the choices of the lower indexes that have yet to change.
func placerFor(image *metadata.Image, topic *metadata.Topic, index int32, factor int, brokers []placement.Broker) *placement.Placer {
	// A partition that is about to shrink counts with its first replicas, which it keeps unless there is a reason not to.
	expected := func(p *metadata.Partition) []ident.NodeID {
		target := p.Target()
		return target[:min(len(target), factor)]
	}
	own, others := placement.Load{}, placement.Load{}
	for t := range image.Topics() {
		for _, p := range t.Partitions() {
			if t.Name == topic.Name {
				own.Add(expected(p), 1)
			} else {
				others.Add(p.Target(), 1)
			}
		}
	}
	seed := fnv.New64a()
	seed.Write([]byte(topic.Name))
	pl := placement.NewPlacer(brokers, own, others.Plus(own), seed.Sum64())
	for i := range index {
		if p, found := topic.Partition(i); found && len(p.Replicas)-len(p.Removing) != factor {
			pl.Forget(expected(p))
			pl.Change(stateOf(p, p.Target()), factor)
		}
	}
	p, _ := topic.Partition(index)
	pl.Forget(expected(p))
	return pl
}

func stateOf(p *metadata.Partition, replicas []ident.NodeID) placement.Partition {
	return placement.Partition{Replicas: replicas, Adding: p.Adding, ISR: p.ISR, Leader: p.Leader}
}
