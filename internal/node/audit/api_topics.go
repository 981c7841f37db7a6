package audit

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The APIs that change topics and partitions.
var (
	CreateTopics              = describedBy(createTopics)
	DeleteTopics              = describedBy(deleteTopics)
	CreatePartitions          = describedBy(createPartitions)
	DeleteRecords             = describedBy(deleteRecords)
	ElectLeaders              = describedBy(electLeaders)
	AlterPartitionAssignments = describedBy(alterPartitionAssignments)
	AlterReplicaLogDirs       = describedBy(alterReplicaLogDirs)
	WriteTxnMarkers           = describedBy(writeTxnMarkers).except(fromCoordinator)
)

// partition identifies an entry in both a request and its response.
type partition struct {
	topic string
	index int32
}

func partitionOf(topic string, index int32) partition { return partition{clipped(topic), index} }

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

func createTopics(req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse, c *changes) {
	if req.ValidateOnly {
		return
	}
	for _, t := range resp.Topics {
		c.add(topic(t.Topic), t.ErrorCode)
	}
	for _, t := range req.Topics {
		created := c.of(topic(t.Topic))
		if t.NumPartitions > 0 {
			created.detail("partitions=%d", t.NumPartitions)
		}
		if t.ReplicationFactor > 0 {
			created.detail("replicationFactor=%d", t.ReplicationFactor)
		}
		for _, config := range t.Configs {
			created.setting(config.Name, "=", config.Value)
		}
		for _, a := range t.ReplicaAssignment {
			created.detail("partition %d on %v", a.Partition, a.Replicas)
		}
	}
}

func deleteTopics(_ *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse, c *changes) {
	for _, t := range resp.Topics {
		id := ident.UUID(t.TopicID)
		name := id.String() // An entry that failed can have only an id.
		if t.Topic != nil {
			name = *t.Topic
		}
		deletion := c.add(topic(name), t.ErrorCode)
		if deletion.deletes = nodeapi.DeletedTopic; !id.IsZero() {
			deletion.detail("id=%s", id)
		}
	}
}

func createPartitions(req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse, c *changes) {
	if req.ValidateOnly {
		return
	}
	counts := map[string]int32{}
	for _, t := range req.Topics {
		counts[t.Topic] = t.Count
	}
	for _, t := range resp.Topics {
		c.add(topic(t.Topic), t.ErrorCode).detail("partitions=%d", counts[t.Topic])
	}
}

func deleteRecords(req *kmsg.DeleteRecordsRequest, resp *kmsg.DeleteRecordsResponse, c *changes) {
	asked := map[partition]kmsg.DeleteRecordsRequestTopicPartition{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			asked[partitionOf(t.Topic, p.Partition)] = p
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			entry := asked[partitionOf(t.Topic, p.Partition)]
			if offsets, loss := logposition.AcceptedLoss(&entry); loss {
				c.add(topic(t.Topic), p.ErrorCode).detail("partition %d: accept the loss of offsets %.400s", p.Partition, offsets)
				continue
			}
			before := p.LowWatermark // The request can have -1 for the high watermark.
			if p.ErrorCode != 0 {
				before = entry.Offset
			}
			deletion := c.add(topic(t.Topic), p.ErrorCode)
			deletion.detail("partition %d before offset %d", p.Partition, before)
			if before != 0 {
				deletion.deletes = nodeapi.DeletedRecords
			}
		}
	}
}

func electLeaders(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse, c *changes) {
	if c.failed(cluster, resp.ErrorCode) {
		return
	}
	election := "preferred"
	if req.ElectionType != 0 {
		election = "unclean"
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != kerr.ElectionNotNeeded.Code {
				c.add(topic(t.Topic), p.ErrorCode).detail("partition %d %s", p.Partition, election)
			}
		}
	}
}

func alterPartitionAssignments(req *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse, c *changes) {
	if c.failed(cluster, resp.ErrorCode) {
		return
	}
	targets := map[partition][]int32{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			targets[partitionOf(t.Topic, p.Partition)] = p.Replicas
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			reassigned := c.add(topic(t.Topic), p.ErrorCode)
			if replicas := targets[partitionOf(t.Topic, p.Partition)]; replicas != nil {
				reassigned.detail("partition %d to %v", p.Partition, replicas[:min(len(replicas), maxTextBytes/2)])
			} else {
				reassigned.detail("partition %d cancelled", p.Partition)
			}
		}
	}
}

func alterReplicaLogDirs(_ *kmsg.AlterReplicaLogDirsRequest, resp *kmsg.AlterReplicaLogDirsResponse, c *changes) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			c.add(topic(t.Topic), p.ErrorCode).detail("partition %d", p.Partition)
		}
	}
}

// fromCoordinator selects the markers that end every transaction. A plaintext peer is anonymous.
func fromCoordinator(req *wire.Request) bool {
	return req.Listener == wire.Internal && req.Principal.Type != identity.OperatorType
}

func writeTxnMarkers(req *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse, c *changes) {
	for i, marker := range resp.Markers {
		end := "abort"
		if req.Markers[i].Committed {
			end = "commit"
		}
		for _, t := range marker.Topics {
			for _, p := range t.Partitions {
				c.add(topic(t.Topic), p.ErrorCode).detail("partition %d %s of producer %d", p.Partition, end, marker.ProducerID)
			}
		}
	}
}
