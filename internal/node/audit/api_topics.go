package audit

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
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

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

func createTopics(req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse, c *changes) {
	if req.ValidateOnly {
		return
	}
	details := map[string][]string{}
	for _, t := range req.Topics {
		var set []string
		if t.NumPartitions > 0 {
			set = append(set, fmt.Sprint("partitions=", t.NumPartitions))
		}
		if t.ReplicationFactor > 0 {
			set = append(set, fmt.Sprint("replicationFactor=", t.ReplicationFactor))
		}
		for _, a := range t.ReplicaAssignment {
			set = append(set, fmt.Sprintf("partition %d on %v", a.Partition, a.Replicas))
		}
		for _, config := range t.Configs {
			set = append(set, setting(config.Name, "=", config.Value))
		}
		details[t.Topic] = set
	}
	for _, t := range resp.Topics {
		c.add(topic(t.Topic), t.ErrorCode, details[t.Topic]...)
	}
}

func deleteTopics(_ *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse, c *changes) {
	for _, t := range resp.Topics {
		var details []string
		id := ident.UUID(t.TopicID)
		if !id.IsZero() {
			details = []string{"id=" + id.String()}
		}
		name := id.String() // An entry that failed can have only an id.
		if t.Topic != nil {
			name = *t.Topic
		}
		deletion := c.add(topic(name), t.ErrorCode, details...)
		deletion.deletes, deletion.topicID = nodeapi.DeletedTopic, id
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
		c.add(topic(t.Topic), t.ErrorCode, fmt.Sprint("partitions=", counts[t.Topic]))
	}
}

func deleteRecords(req *kmsg.DeleteRecordsRequest, resp *kmsg.DeleteRecordsResponse, c *changes) {
	offsets := map[partition]int64{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			offsets[partition{t.Topic, p.Partition}] = p.Offset
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			before := p.LowWatermark // The request can have -1 for the high watermark.
			if p.ErrorCode != 0 {
				before = offsets[partition{t.Topic, p.Partition}]
			}
			deletion := c.add(topic(t.Topic), p.ErrorCode, fmt.Sprintf("partition %d before offset %d", p.Partition, before))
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
				c.add(topic(t.Topic), p.ErrorCode, fmt.Sprintf("partition %d %s", p.Partition, election))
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
			targets[partition{t.Topic, p.Partition}] = p.Replicas
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			target := "cancelled"
			if replicas := targets[partition{t.Topic, p.Partition}]; replicas != nil {
				target = fmt.Sprint("to ", replicas)
			}
			c.add(topic(t.Topic), p.ErrorCode, fmt.Sprintf("partition %d %s", p.Partition, target))
		}
	}
}

func alterReplicaLogDirs(_ *kmsg.AlterReplicaLogDirsRequest, resp *kmsg.AlterReplicaLogDirsResponse, c *changes) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			c.add(topic(t.Topic), p.ErrorCode, fmt.Sprint("partition ", p.Partition))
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
				c.add(topic(t.Topic), p.ErrorCode, fmt.Sprintf("partition %d %s of producer %d", p.Partition, end, marker.ProducerID))
			}
		}
	}
}
