package topicplan

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Request is one step towards a Desired. At most one field is set.
type Request struct {
	Create *cluster.NewTopic
	Grow   *Growth
	Alter  *ConfigChange
	Move   *Move
	// Impossible is why the step is rejected without asking the controller.
	Impossible error
	// Wait means that a status must record the step first.
	Wait bool
}

// Growth adds partitions. Assignments has those of the new partitions, or none.
type Growth struct {
	Count       int32
	Assignments [][]int32
}

// ConfigChange sets some configs and resets others, atomically.
type ConfigChange struct {
	Set    map[string]string
	Remove []string
}

// Move reassigns a partition.
type Move struct {
	Index    int32
	Replicas []int32
}

// Plan returns the requests that bring a topic in line with d: its size, then its configs, then its replicas. mayHold
// selects the brokers for new replicas, and may be nil if d has no Indexes.
func Plan(d Desired, image *metadata.Image, mayHold func(ident.NodeID) bool) []Request {
	requests := []Request{PlanSize(d, image)}
	if topic, exists := image.Topic(d.Name); exists {
		requests = append(append(requests, d.planConfigs(image)), d.planMoves(image, topic, mayHold)...)
	}
	return slices.DeleteFunc(requests, func(r Request) bool { return r == Request{} })
}

// PlanSize is the first step of Plan: the one request that creates all missing partitions. It is zero if none is missing.
func PlanSize(d Desired, image *metadata.Image) Request {
	var count int32
	if topic, exists := image.Topic(d.Name); exists {
		count = int32(topic.NumPartitions()) //nolint:gosec // Kafka counts partitions in 32 bits
	}
	var assignments [][]int32 // Kafka takes those of all new partitions, or none.
	for index := count; index < d.Partitions && len(d.Assignments[index]) > 0; index++ {
		assignments = append(assignments, d.Assignments[index])
	}
	switch {
	case d.Partitions <= count:
		return Request{}
	case count == 0:
		return Request{Create: &cluster.NewTopic{
			Name: d.Name, Partitions: d.Partitions, ReplicationFactor: d.Factor, Assignments: assignments, Configs: d.Configs,
		}}
	case !d.Copy && mirrorlink.Of(image, d.Name).ReadOnly():
		return Request{Impossible: &cluster.RefusedError{Code: kerr.PolicyViolation, Message: mirrorlink.ErrGrowth.Error()}}
	}
	return Request{Grow: &Growth{Count: d.Partitions, Assignments: assignments}}
}

// Matches reports whether a topic has the replication factor and the configs with which d creates it.
func (d Desired) Matches(image *metadata.Image, topic *metadata.Topic) bool {
	first, found := topic.Partition(0)
	return found && len(first.Replicas) == int(d.Factor) && maps.Equal(d.Configs, CommittedConfigs(image, topic.Name))
}
