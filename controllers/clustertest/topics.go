package clustertest

import (
	"maps"
	"slices"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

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

// RemoveTopic commits that a topic is gone.
func (c *Cluster) RemoveTopic(id ident.UUID) {
	c.mu.Lock()
	_, found := c.image.TopicByID(id)
	c.mu.Unlock()
	if found {
		c.Commit(&metadata.RemoveTopicRecord{TopicID: id})
	}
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
