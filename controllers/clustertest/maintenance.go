package clustertest

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func (k *connection) ElectPreferred(_ context.Context, partitions []cluster.PartitionRef) error {
	return k.cluster.elect("preferred", partitions, func(p metadata.Partition, change *metadata.PartitionChangeRecord) bool {
		change.Leader = p.Replicas[0]
		return p.Leader != change.Leader && slices.Contains(p.ISR, change.Leader) && k.cluster.active(change.Leader)
	})
}

func (k *connection) ElectUnclean(_ context.Context, partitions []cluster.PartitionRef) error {
	return k.cluster.elect("unclean", partitions, func(p metadata.Partition, change *metadata.PartitionChangeRecord) bool {
		i := slices.IndexFunc(p.Replicas, k.cluster.active)
		if p.Leader != ident.NoNode || i < 0 {
			return false
		}
		change.Leader, change.ISR = p.Replicas[i], []ident.NodeID{p.Replicas[i]}
		change.EligibleLeaderReplicas, change.LastKnownELR = []ident.NodeID{}, []ident.NodeID{}
		return true
	})
}

// elect records the call and commits each change that decide fills in and accepts.
func (c *Cluster) elect(kind string, partitions []cluster.PartitionRef, decide func(metadata.Partition, *metadata.PartitionChangeRecord) bool) error {
	if len(partitions) == 0 {
		return nil
	}
	names := make([]string, len(partitions))
	for i, ref := range partitions {
		names[i] = ref.String()
	}
	if err := (admin{c}).call("elect %s %s", kind, strings.Join(names, " ")); err != nil {
		return err
	}
	var records []metadata.Record
	for _, ref := range partitions {
		change := unchanged(c.TopicID(ref.Topic), ref.Index)
		if p, found := c.Partition(ref.Topic, ref.Index); found && decide(p, change) {
			records = append(records, change)
		}
	}
	c.Commit(records...)
	return nil
}

// Unregister also removes the broker from every ISR and ELR, as the controller does.
func (k *connection) Unregister(_ context.Context, id ident.NodeID) error {
	c := k.cluster
	if err := (admin{c}).call("unregister %d", id); err != nil {
		return err
	}
	c.mu.Lock()
	image := c.image
	c.mu.Unlock()
	broker, registered := image.Broker(id)
	if !registered {
		return nil
	}
	var records []metadata.Record
	gone := []ident.NodeID{id}
	for topic := range image.Topics() {
		for index, p := range topic.Partitions() {
			if !slices.Contains(p.ISR, id) && !slices.Contains(p.ELR, id) {
				continue
			}
			change := unchanged(topic.ID, index)
			change.ISR, change.EligibleLeaderReplicas = orEmpty(without(p.ISR, gone)), orEmpty(without(p.ELR, gone))
			if p.Leader == id {
				change.Leader = ident.NoNode
				if len(change.ISR) > 0 {
					change.Leader = change.ISR[0]
				}
			}
			records = append(records, change)
		}
	}
	c.Commit(append(records, &metadata.UnregisterBrokerRecord{BrokerID: id, BrokerEpoch: broker.Epoch})...)
	return nil
}

// PartitionBytes changes nothing, so Calls does not list it and Refuse does not affect it.
func (k *connection) PartitionBytes(context.Context) (map[cluster.PartitionRef]int64, error) {
	c := k.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sizesErr != nil {
		return nil, c.sizesErr
	}
	return maps.Clone(c.sizes), nil
}

// TailBytes knows no tails, so a new replica of a tiered partition copies all of it.
func (k *connection) TailBytes(context.Context) map[cluster.PartitionRef]int64 { return nil }

// SetPartitionBytes sets the sizes that PartitionBytes returns.
func (c *Cluster) SetPartitionBytes(sizes map[cluster.PartitionRef]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes = maps.Clone(sizes)
}

// FailPartitionBytes makes PartitionBytes return err, until it is called with nil.
func (c *Cluster) FailPartitionBytes(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizesErr = err
}

// broker returns the committed registration of a broker.
func (c *Cluster) broker(id ident.NodeID) (*metadata.Broker, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image.Broker(id)
}

func (c *Cluster) active(id ident.NodeID) bool {
	broker, registered := c.broker(id)
	return registered && broker.Active()
}

// unchanged returns a change record that changes nothing yet.
func unchanged(topic ident.UUID, index int32) *metadata.PartitionChangeRecord {
	return &metadata.PartitionChangeRecord{
		TopicID: topic, PartitionID: index, Leader: metadata.NoLeaderChange, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
	}
}
