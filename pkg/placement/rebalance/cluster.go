package rebalance

import (
	"maps"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Broker is a broker that may receive replicas.
type Broker struct {
	ID   ident.NodeID
	Rack string
}

// Partition is the assignment and size of one partition.
type Partition struct {
	Topic string
	Index int32
	// Replicas is the target assignment. The first replica is the preferred leader.
	Replicas []ident.NodeID
	// Bytes is the size of one replica, or 0 if it is unknown.
	Bytes int64
	// SkippedBytes is the part of Bytes that a new replica does not copy, because the bucket has it. The replica still grows
	// to Bytes.
	SkippedBytes int64
	// Traffic is nil for an idle partition. Plan, Imbalance and Cluster.Equal ignore it.
	Traffic *Traffic
	// Fixed marks a partition that counts as load but must not be changed: it has an explicit assignment, is being
	// reassigned, or is unhealthy.
	Fixed bool
}

// Cluster is the input of the planner. The order of its slices does not affect the result.
type Cluster struct {
	// Brokers may receive replicas and preferred leaders. Plan leaves the replicas on other brokers where they are.
	Brokers []Broker
	// Racks has the racks of the other brokers that hold replicas.
	Racks      map[ident.NodeID]string
	Partitions []Partition
	// VolumeBytes is the capacity of each broker's volume, or 0 if it is unknown.
	VolumeBytes int64
}

// Equal reports whether two inputs have the same contents in the same order.
func (c Cluster) Equal(other Cluster) bool {
	return slices.Equal(c.Brokers, other.Brokers) && maps.Equal(c.Racks, other.Racks) && c.VolumeBytes == other.VolumeBytes &&
		slices.EqualFunc(c.Partitions, other.Partitions, func(a, b Partition) bool {
			return a.Topic == b.Topic && a.Index == b.Index && a.Bytes == b.Bytes && a.SkippedBytes == b.SkippedBytes &&
				a.Fixed == b.Fixed && slices.Equal(a.Replicas, b.Replicas)
		})
}

type partitionKey struct {
	topic string
	index int32
}

// after returns a copy in which the moves have completed.
func (c Cluster) after(moves []Move) Cluster {
	targets := map[partitionKey][]ident.NodeID{}
	for _, move := range moves {
		targets[partitionKey{move.Topic, move.Index}] = move.Replicas
	}
	c.Partitions = slices.Clone(c.Partitions)
	for i, p := range c.Partitions {
		if target, moved := targets[partitionKey{p.Topic, p.Index}]; moved {
			c.Partitions[i].Replicas = target
		}
	}
	return c
}

// meetsTarget reports whether the survivors of every failure are at most 10% or 2 apart.
func (c Cluster) meetsTarget() bool { return newModel(c).firstMiss() < 0 }

// hasRoomFor reports whether the brokers that receive bytes from the moves stay within the usable part of their volumes.
func (c Cluster) hasRoomFor(moves []Move) bool {
	before, after := newModel(c), newModel(c.after(moves))
	for b := range after.eligible {
		if after.bytes[b] > max(before.bytes[b], after.usableBytes) {
			return false
		}
	}
	return true
}

// unsized returns a copy in which all sizes are unknown.
func (c Cluster) unsized() Cluster {
	c.Partitions = slices.Clone(c.Partitions)
	for i := range c.Partitions {
		c.Partitions[i].Bytes = 0
	}
	return c
}

// Move is the new assignment of a partition. A move of Plan or Evacuate replaces at most 1 replica.
type Move struct {
	Topic    string
	Index    int32
	Replicas []ident.NodeID
}
