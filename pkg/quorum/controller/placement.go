package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement"
)

// place assigns replicas to n new partitions of a topic. existing is the load of the topic's partitions so far, so a topic
// that grows in steps ends up as even as one that was created in one request.
func (c *Controller) place(s *state, existing placement.Load, n int, factor int) ([][]ident.NodeID, *refusal) {
	brokers := placement.Brokers(s.image)
	switch {
	case !slices.ContainsFunc(brokers, func(b placement.Broker) bool { return b.Live }):
		return nil, refuse(kerr.InvalidReplicationFactor, *text("Unable to replicate the partition %d time(s): All brokers are currently fenced or in controlled shutdown.", factor))
	case factor > len(brokers):
		return nil, refuse(kerr.InvalidReplicationFactor, *text("Unable to replicate the partition %d time(s): The target replication factor of %d cannot be reached because only %d broker(s) are registered.", factor, factor, len(brokers)))
	}
	p := placement.NewPlacer(brokers, existing, s.footprint.load, c.cfg.Random.Uint64())
	out := make([][]ident.NodeID, n)
	for i := range out {
		out[i] = p.Place(factor)
	}
	return out, nil
}

// newTopicID draws a random (version 4) uuid that no topic has. Kafka's begin with no '-', so that tools don't
// take one for an option.
func (c *Controller) newTopicID(image *metadata.Image) ident.UUID {
	for {
		var id ident.UUID
		a, b := c.cfg.Random.Uint64(), c.cfg.Random.Uint64()
		for i := range 8 {
			id[i], id[8+i] = byte(a>>(56-8*i)), byte(b>>(56-8*i))
		}
		id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80
		if _, taken := image.TopicByID(id); !taken && id.String()[0] != '-' {
			return id
		}
	}
}

// checkAssignment is what a manual assignment of one partition must hold to; want is the number of replicas that
// the partitions before it have, 0 when there are none.
func (s *state) checkAssignment(replicas []int32, want int) ([]ident.NodeID, *refusal) {
	if len(replicas) == 0 {
		return nil, refuse(kerr.InvalidReplicaAssignment, *text("The manual partition assignment includes an empty replica list."))
	}
	ids := nodeIDs(replicas)
	ordered := slices.Clone(ids)
	slices.Sort(ordered)
	for i, id := range ordered {
		switch {
		case s.broker(id) == nil:
			return nil, refuse(kerr.InvalidReplicaAssignment, *text("The manual partition assignment includes broker %d, but no such broker is registered.", id))
		case i > 0 && ordered[i-1] == id:
			return nil, refuse(kerr.InvalidReplicaAssignment, *text("The manual partition assignment includes the broker %d more than once.", id))
		}
	}
	if want > 0 && len(ids) != want {
		return nil, refuse(kerr.InvalidReplicaAssignment, *text("The manual partition assignment includes a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s).", len(ids), want))
	}
	return ids, nil
}

// newPartition is the record of a new partition: in sync are the live replicas, the first of them leads. nil when
// no replica is live.
func (s *state) newPartition(tp ident.TopicPartition, replicas []ident.NodeID) *metadata.PartitionRecord {
	r := &metadata.PartitionRecord{TopicID: tp.Topic, PartitionID: tp.Index, Replicas: replicas}
	for _, id := range replicas {
		if s.active(id) {
			r.ISR = append(r.ISR, id)
		}
		r.Directories = append(r.Directories, s.defaultDir(id))
	}
	if len(r.ISR) == 0 {
		return nil
	}
	r.Leader = r.ISR[0]
	return r
}

func nodeIDs(ids []int32) []ident.NodeID {
	out := make([]ident.NodeID, len(ids))
	for i, id := range ids {
		out[i] = ident.NodeID(id)
	}
	return out
}
