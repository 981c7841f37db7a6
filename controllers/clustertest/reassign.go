package clustertest

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func (a admin) Reassign(_ context.Context, topic string, index int32, replicas []int32) error {
	if err := a.call("reassign %s-%d: %v", topic, index, replicas); err != nil {
		return err
	}
	p, found := a.Partition(topic, index)
	if !found {
		return &cluster.RefusedError{Code: kerr.UnknownTopicOrPartition}
	}
	wanted, original := toIDs(replicas), without(p.Replicas, p.Adding)
	for _, id := range wanted {
		a.mu.Lock()
		_, registered := a.image.Broker(id)
		a.mu.Unlock()
		if !registered {
			return &cluster.RefusedError{Code: kerr.InvalidReplicaAssignment, Message: fmt.Sprintf("no broker %d", id)}
		}
	}
	removing := without(original, wanted)
	c := &metadata.PartitionChangeRecord{
		TopicID: a.TopicID(topic), PartitionID: index, Leader: metadata.NoLeaderChange, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
		Replicas: slices.Concat(wanted, removing), AddingReplicas: orEmpty(without(wanted, original)), RemovingReplicas: orEmpty(removing),
	}
	c.Directories = make([]ident.UUID, len(c.Replicas))
	if isr := without(p.ISR, without(p.ISR, c.Replicas)); len(isr) < len(p.ISR) {
		c.ISR = isr
	}
	a.Commit(c)
	a.finishMove(topic, index)
	return nil
}

// Join takes a replica into the ISR, which may end a reassignment, as the controller does.
func (c *Cluster) Join(topic string, index int32, id ident.NodeID) {
	p, _ := c.Partition(topic, index)
	c.ISR(topic, index, metadata.NoLeaderChange, append(slices.Clone(p.ISR), id)...)
	c.finishMove(topic, index)
}

// finishMove commits the end of a reassignment whose target is in sync.
func (c *Cluster) finishMove(topic string, index int32) {
	p, _ := c.Partition(topic, index)
	target := p.Target()
	if !p.Reassigning() || len(without(target, p.ISR)) > 0 {
		return
	}
	leader := p.Leader
	if !slices.Contains(target, leader) {
		leader = target[0]
	}
	c.Commit(&metadata.PartitionChangeRecord{
		TopicID: c.TopicID(topic), PartitionID: index, Leader: leader, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
		ISR: without(p.ISR, p.Removing), Replicas: target, AddingReplicas: []ident.NodeID{}, RemovingReplicas: []ident.NodeID{},
		Directories: make([]ident.UUID, len(target)),
	})
}

// Settle lets a node tell that it has looked through its disk, and what it has still to delete.
func (c *Cluster) Settle(node ident.NodeID, left ...nodeapi.Leftover) {
	c.mu.Lock()
	gone := c.facts.Settled(node, max(c.offset, 1), left)
	var topics []string
	for _, partition := range gone {
		if t, found := c.image.TopicByID(partition.Topic); found {
			topics = append(topics, t.Name)
		}
	}
	c.mu.Unlock()
	c.tell(topics, false)
}

// without returns the members of a that are not in b.
func without(a, b []ident.NodeID) []ident.NodeID {
	return slices.DeleteFunc(slices.Clone(a), func(id ident.NodeID) bool { return slices.Contains(b, id) })
}

// orEmpty makes a list that is to be emptied differ from one that does not change.
func orEmpty(ids []ident.NodeID) []ident.NodeID {
	if ids == nil {
		return []ident.NodeID{}
	}
	return ids
}
