package inmemory

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// CatchUp has each leader add to its ISRs the replicas that are being added, and those on the brokers that have started.
// Any other replica is out of sync for an unknown reason, and stays so. Then the verifications of logs finish.
func (c *Controller) CatchUp(started map[ident.NodeID]bool) {
	proposals := map[ident.NodeID][]kmsg.AlterPartitionRequestTopic{}
	for topic := range c.image.Topics() {
		for index, p := range topic.Partitions() {
			joining := slices.DeleteFunc(slices.Clone(p.Replicas), func(id ident.NodeID) bool {
				broker, registered := c.image.Broker(id)
				directory, _ := p.Directory(id)
				return slices.Contains(p.ISR, id) || !registered || !broker.Active() || directory == ident.LostDirectory ||
					!started[id] && !slices.Contains(p.Adding, id)
			})
			if len(joining) > 0 && p.Leader != ident.NoNode {
				proposals[p.Leader] = append(proposals[p.Leader], proposal(c.image, ident.TopicPartition{Topic: topic.ID, Index: index}, joining...))
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(proposals)) {
		c.commit(c.core.AlterPartition(instant, alterPartition(c.image, id, proposals[id]...)))
	}
	for _, request := range FinishVerifications(c.image) {
		c.commit(c.core.AssignReplicasToDirs(instant, request))
	}
}

// FinishVerifications returns the requests with which active brokers report the logs that reassignments wait for as intact.
func FinishVerifications(image *metadata.Image) (requests []*kmsg.AssignReplicasToDirsRequest) {
	for topic := range image.Topics() {
		for index, p := range topic.Partitions() {
			broker, registered := image.Broker(p.Verifier())
			if !registered || !broker.Active() {
				continue
			}
			directory, _ := p.Directory(broker.ID)
			request := kmsg.NewPtrAssignReplicasToDirsRequest()
			request.BrokerID, request.BrokerEpoch = int32(broker.ID), broker.Epoch
			request.Directories = []kmsg.AssignReplicasToDirsRequestDirectory{{
				ID: directory,
				Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{
					TopicID: topic.ID, Partitions: []kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{{Partition: index}},
				}},
			}}
			requests = append(requests, request)
		}
	}
	return requests
}

// ExpandISR returns the request with which the leader of an existing partition adds a replica to its ISR.
func ExpandISR(image *metadata.Image, partition ident.TopicPartition, joining ident.NodeID) *kmsg.AlterPartitionRequest {
	p, _ := image.Partition(partition)
	return alterPartition(image, p.Leader, proposal(image, partition, joining))
}

// alterPartition returns a leader's request. The controller rejects it if the leader is not registered.
func alterPartition(image *metadata.Image, leader ident.NodeID, proposals ...kmsg.AlterPartitionRequestTopic) *kmsg.AlterPartitionRequest {
	request := kmsg.NewPtrAlterPartitionRequest()
	request.Version, request.BrokerID, request.Topics = request.MaxVersion(), int32(leader), proposals
	if broker, registered := image.Broker(leader); registered {
		request.BrokerEpoch = broker.Epoch
	}
	return request
}

func proposal(image *metadata.Image, partition ident.TopicPartition, joining ...ident.NodeID) kmsg.AlterPartitionRequestTopic {
	p, _ := image.Partition(partition)
	change := kmsg.AlterPartitionRequestTopicPartition{
		Partition: partition.Index, LeaderEpoch: int32(p.LeaderEpoch), PartitionEpoch: p.PartitionEpoch, LeaderRecoveryState: metadata.Recovered,
	}
	for _, id := range slices.Concat(p.ISR, joining) {
		if broker, registered := image.Broker(id); registered {
			change.NewEpochISR = append(change.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: int32(id), BrokerEpoch: broker.Epoch})
		}
	}
	return kmsg.AlterPartitionRequestTopic{TopicID: partition.Topic, Partitions: []kmsg.AlterPartitionRequestTopicPartition{change}}
}
