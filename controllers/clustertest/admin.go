package clustertest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type admin struct{ *Cluster }

// call notes a call and answers the refusal that the test wants.
func (a admin) call(format string, args ...any) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.calls = append(a.calls, fmt.Sprintf(format, args...))
	return a.refuse
}

func (a admin) CreateTopic(_ context.Context, t cluster.NewTopic) error {
	if err := a.call("create %s: %d partitions, factor %d, assignments %v, configs %v", t.Name, t.Partitions, t.ReplicationFactor, t.Assignments, t.Configs); err != nil {
		return err
	}
	if _, found := a.Partition(t.Name, 0); found {
		return &cluster.RefusedError{Code: kerr.TopicAlreadyExists}
	}
	a.MakeTopic(t)
	a.mu.Lock()
	made := a.made
	a.mu.Unlock()
	if made != nil {
		made()
	}
	return nil
}

// OnCreated sets a function that is called for each topic that the operator creates, before the operator is notified.
func (c *Cluster) OnCreated(made func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.made = made
}

// MakeTopic commits a topic, also one that the operator did not ask for.
func (c *Cluster) MakeTopic(t cluster.NewTopic) {
	id := c.TopicID(t.Name)
	records := []metadata.Record{&metadata.TopicRecord{Name: t.Name, TopicID: id}}
	for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
		value := t.Configs[key]
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: t.Name, Name: key, Value: &value})
	}
	count := max(int(t.Partitions), len(t.Assignments))
	for index := range count {
		var replicas []ident.NodeID
		if len(t.Assignments) > 0 {
			replicas = toIDs(t.Assignments[index])
		} else {
			replicas = firstNodes(t.ReplicationFactor)
		}
		records = append(records, partitionRecord(id, int32(index), replicas))
	}
	c.Commit(records...)
}

func (a admin) GrowTopic(_ context.Context, topic string, count int32, assignments [][]int32) error {
	if err := a.call("grow %s: %d partitions, assignments %v", topic, count, assignments); err != nil {
		return err
	}
	first, found := a.Partition(topic, 0)
	if !found {
		return &cluster.RefusedError{Code: kerr.UnknownTopicOrPartition}
	}
	a.mu.Lock()
	t, _ := a.image.Topic(topic)
	now := int32(t.NumPartitions())
	a.mu.Unlock()
	if count <= now {
		return &cluster.RefusedError{Code: kerr.InvalidPartitions}
	}
	var records []metadata.Record
	for index := now; index < count; index++ {
		replicas := first.Replicas
		if len(assignments) > 0 {
			replicas = toIDs(assignments[index-now])
		}
		records = append(records, partitionRecord(t.ID, index, replicas))
	}
	a.Commit(records...)
	return nil
}

func (a admin) AlterTopicConfig(_ context.Context, topic string, set map[string]string, remove []string) error {
	if err := a.call("alter %s: set %v, remove %v", topic, set, remove); err != nil {
		return err
	}
	var records []metadata.Record
	for _, key := range slices.Sorted(maps.Keys(set)) {
		value := set[key]
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic, Name: key, Value: &value})
	}
	for _, key := range remove {
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic, Name: key})
	}
	a.Commit(records...)
	return nil
}

func (a admin) AlterClusterConfig(_ context.Context, set map[string]string) error {
	if err := a.call("alter all: set %v", set); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		value := set[key]
		a.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: key, Value: &value})
	}
	return nil
}

func (a admin) AlterBrokerConfigs(_ context.Context, set map[string]string, remove []string) error {
	if err := a.call("alter brokers: set %v, remove %v", set, remove); err != nil {
		return err
	}
	var records []metadata.Record
	for _, key := range slices.Sorted(maps.Keys(set)) {
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: key, Value: new(set[key])})
	}
	for _, key := range remove {
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: key})
	}
	a.Commit(records...)
	return nil
}

func (a admin) DeleteTopic(_ context.Context, id ident.UUID) error {
	if err := a.call("delete %s", id); err != nil {
		return err
	}
	a.RemoveTopic(id)
	return nil
}

// RemoveTopic commits that a topic is gone.
func (c *Cluster) RemoveTopic(id ident.UUID) {
	c.mu.Lock()
	_, found := c.image.TopicByID(id)
	c.mu.Unlock()
	if found {
		c.Commit(&metadata.RemoveTopicRecord{TopicID: id})
	}
}

func (a admin) Quorum(context.Context) (cluster.QuorumState, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return cluster.QuorumState{
		Leader: a.quorum.Leader, Voters: slices.Clone(a.quorum.Voters), Observers: slices.Clone(a.quorum.Observers),
		HighWatermark: int64(a.offset) + 1,
	}, nil
}

func (a admin) AddVoter(_ context.Context, voter cluster.Voter, address string) error {
	if err := a.call("add voter %d %s at %s", voter.ID, voter.DirectoryID, address); err != nil {
		return err
	}
	a.mu.Lock()
	i := slices.IndexFunc(a.quorum.Observers, func(o cluster.ReplicaState) bool { return o.Voter == voter })
	switch {
	case a.held != nil:
		defer a.mu.Unlock()
		return a.held
	case slices.ContainsFunc(a.quorum.Voters, func(v cluster.ReplicaState) bool { return v.ID == voter.ID }):
		defer a.mu.Unlock()
		return &cluster.RefusedError{Code: kerr.DuplicateVoter}
	case i < 0:
		defer a.mu.Unlock()
		return kerr.RequestTimedOut
	}
	a.quorum.Voters = append(slices.Clone(a.quorum.Voters), a.quorum.Observers[i])
	slices.SortFunc(a.quorum.Voters, func(x, y cluster.ReplicaState) int { return int(x.ID - y.ID) })
	a.quorum.Observers = slices.Delete(slices.Clone(a.quorum.Observers), i, i+1)
	a.commitVoters()
	a.mu.Unlock()
	a.tell(nil, false)
	return nil
}

func (a admin) RemoveVoter(_ context.Context, voter cluster.Voter) error {
	if err := a.call("remove voter %d %s", voter.ID, voter.DirectoryID); err != nil {
		return err
	}
	a.mu.Lock()
	i := slices.IndexFunc(a.quorum.Voters, func(v cluster.ReplicaState) bool { return v.Voter == voter })
	if i >= 0 {
		a.quorum.Observers = append(slices.Clone(a.quorum.Observers), a.quorum.Voters[i])
		a.quorum.Voters = slices.Delete(slices.Clone(a.quorum.Voters), i, i+1)
		if a.quorum.Leader == voter.ID && len(a.quorum.Voters) > 0 {
			a.quorum.Leader = a.quorum.Voters[0].ID
			a.state.Leader, a.state.Epoch = a.quorum.Leader, a.state.Epoch+1
		}
		a.commitVoters()
	}
	a.mu.Unlock()
	a.tell(nil, false)
	return nil
}

func partitionRecord(topic ident.UUID, index int32, replicas []ident.NodeID) *metadata.PartitionRecord {
	return &metadata.PartitionRecord{
		TopicID: topic, PartitionID: index, Replicas: replicas, ISR: replicas, Leader: replicas[0],
		Directories: make([]ident.UUID, len(replicas)),
	}
}

func firstNodes(n int32) []ident.NodeID {
	var ids []ident.NodeID
	for id := range n {
		ids = append(ids, ident.NodeID(id))
	}
	return ids
}

func toIDs(ints []int32) []ident.NodeID {
	var ids []ident.NodeID
	for _, id := range ints {
		ids = append(ids, ident.NodeID(id))
	}
	return ids
}

// BrokerConfigs returns the committed cluster default.
func (c *Cluster) BrokerConfigs() metadata.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
}
