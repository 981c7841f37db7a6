package clustertest

import (
	"maps"
	"slices"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// TopicRestore returns the stored request for a topic.
func (c *Cluster) TopicRestore(name string) (marks.TopicRestore, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return marks.TopicRestoreOf(c.image, name)
}

// BeginTopicRestore commits what the controller does for a stored request. origin needs only Partitions.
func (c *Cluster) BeginTopicRestore(name string, origin marks.Origin) {
	request, found := c.TopicRestore(name)
	if !found {
		panic("no restore is requested for topic " + name)
	}
	id := c.TopicID(name)
	request.TopicID, origin.Requester, origin.Topic = id, request.Requester, request.Topic
	records := []metadata.Record{
		&metadata.TopicRecord{Name: name, TopicID: id}, request.Record(), origin.Record(id), marks.Restore{Partitions: origin.Partitions}.Record(id),
	}
	for _, key := range slices.Sorted(maps.Keys(request.Configs)) {
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: name, Name: key, Value: new(request.Configs[key])})
	}
	for index := range origin.Partitions {
		partition := partitionRecord(id, index, firstNodes(int32(request.ReplicationFactor)))
		partition.LeaderRecoveryState = metadata.Recovering
		records = append(records, partition)
	}
	c.Commit(records...)
}

// FinishTopicRestore lets all partitions of a restored topic serve clients.
func (c *Cluster) FinishTopicRestore(name string) {
	id := c.TopicID(name)
	records := []metadata.Record{marks.RestoreRemoval(id)}
	for index := int32(0); ; index++ {
		if _, found := c.Partition(name, index); !found {
			break
		}
		records = append(records, &metadata.PartitionChangeRecord{
			TopicID: id, PartitionID: index, Leader: metadata.NoLeaderChange, LeaderRecoveryState: metadata.Recovered,
		})
	}
	c.Commit(records...)
}
