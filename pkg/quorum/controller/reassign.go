package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// AlterPartitionReassignments (45) starts reassignments, or cancels those whose replicas are null (KIP-455).
//
// It adds the new replicas and only marks the old ones for removal (AddBeforeRemove). The reassignment then needs no
// further request and no state outside the partition's record, so it survives a controller failover: whichever change
// puts the last target replica into the ISR also completes it. One that only removes replicas waits for a replica that
// stays to verify its log. See completeReassignment.
//
// A partition can fail with UNKNOWN_TOPIC_OR_PARTITION, NO_REASSIGNMENT_IN_PROGRESS, INVALID_REPLICA_ASSIGNMENT, or
// INVALID_REPLICATION_FACTOR if the request forbids a change of the factor (KIP-860).
func (c *Controller) AlterPartitionReassignments(now ident.Instant, request *kmsg.AlterPartitionAssignmentsRequest) Decision {
	response := request.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
	response.AllowReplicationFactorChange = request.AllowReplicationFactorChange
	if !c.active {
		response.ErrorCode = kerr.NotController.Code
		return notController(response)
	}
	c.enter(now)
	defer c.plan()
	t := c.begin()
	for i := range request.Topics {
		topic := &request.Topics[i]
		result := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		result.Topic = topic.Topic
		for j := range topic.Partitions {
			partition := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			partition.Partition = topic.Partitions[j].Partition
			t.reassign(request, topic.Topic, &topic.Partitions[j]).put(&partition.ErrorCode, &partition.ErrorMessage)
			result.Partitions = append(result.Partitions, partition)
		}
		response.Topics = append(response.Topics, result)
	}
	if code, why := t.admit(); code != nil {
		response.Topics = nil
		refuse(code, why).put(&response.ErrorCode, &response.ErrorMessage)
		return c.answer(response)
	}
	return t.commit(response)
}

// reassign sets one partition's target replicas. A cancellation is a reassignment to the original replicas, and a new
// target replaces the one in progress.
func (t *tx) reassign(request *kmsg.AlterPartitionAssignmentsRequest, name string, wanted *kmsg.AlterPartitionAssignmentsRequestTopicPartition) *refusal {
	if !t.withinLimits() {
		return nil // The caller rejects the whole request.
	}
	s := t.state()
	topic, ok := s.image.Topic(name)
	if !ok {
		return refuse(kerr.UnknownTopicOrPartition, *text("Unable to find a topic named %s.", name))
	}
	p, ok := topic.Partition(wanted.Partition)
	if !ok {
		return refuse(kerr.UnknownTopicOrPartition, *text("Unable to find partition %s:%d.", name, wanted.Partition))
	}
	original := without(p.Replicas, p.Adding)
	target := original
	if wanted.Replicas == nil {
		if !p.Reassigning() {
			return refuse(kerr.NoReassignmentInProgress, "")
		}
	} else {
		var why *refusal
		if target, why = s.checkAssignment(wanted.Replicas, 0); why != nil {
			return why
		}
		// During a reassignment, the replication factor is the size of its target.
		if factor := len(p.Replicas) - len(p.Removing); request.Version >= 1 && !request.AllowReplicationFactorChange && len(target) != factor {
			return refuse(kerr.InvalidReplicationFactor, *text("The replication factor is changed from %d to %d", factor, len(target)))
		}
	}
	ch := s.change(ident.TopicPartition{Topic: topic.ID, Index: wanted.Partition}, p, ident.NoNode)
	ch.election = s.automatic(topic)
	ch.adding = without(target, original)
	ch.removing = without(original, target)
	ch.setReplicas(append(slices.Clone(target), ch.removing...))
	// ISRWithinReplicas: a replica that only the previous target was adding leaves immediately, even if it is in sync.
	// That can shrink the ISR, so the next 2 checks protect the acknowledged records.
	ch.isr = slices.DeleteFunc(slices.Clone(p.ISR), func(id ident.NodeID) bool { return !slices.Contains(ch.replicas, id) })
	if ch.losesCleanLeader() {
		return refuse(kerr.InvalidReplicaAssignment, *text("Unable to change the assignment of %s:%d because no replica that stays is in sync; it would require an unclean leader election.", name, wanted.Partition))
	}
	if ch.dropsBelowMinISR() {
		return refuse(kerr.InvalidReplicaAssignment, *text("Unable to cancel the reassignment of %s:%d: without the added in-sync replicas, fewer than min.insync.replicas would hold the acknowledged records. Wait until more of the other replicas are in sync, or lower min.insync.replicas.", name, wanted.Partition))
	}
	if r := ch.record(); r != nil {
		t.add(r)
	}
	return nil
}

// ListPartitionReassignments (46) lists the reassignments in progress. Null topics select all topics.
func (c *Controller) ListPartitionReassignments(now ident.Instant, request *kmsg.ListPartitionReassignmentsRequest) Decision {
	response := request.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
	if !c.active {
		response.ErrorCode = kerr.NotController.Code
		return notController(response)
	}
	c.enter(now)
	defer c.plan()
	list := func(topic *metadata.Topic, indexes []int32) {
		result := kmsg.NewListPartitionReassignmentsResponseTopic()
		result.Topic = topic.Name
		for _, index := range indexes {
			p, ok := topic.Partition(index)
			if !ok || !p.Reassigning() {
				continue
			}
			partition := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
			partition.Partition, partition.Replicas = index, ident.Int32s(p.Replicas)
			partition.AddingReplicas, partition.RemovingReplicas = ident.Int32s(p.Adding), ident.Int32s(p.Removing)
			result.Partitions = append(result.Partitions, partition)
		}
		if len(result.Partitions) > 0 {
			response.Topics = append(response.Topics, result)
		}
	}
	if request.Topics == nil {
		for topic := range c.appended.image.Topics() {
			var all []int32
			for index := range topic.Partitions() {
				all = append(all, index)
			}
			list(topic, all)
		}
	}
	for i := range request.Topics {
		if topic, ok := c.appended.image.Topic(request.Topics[i].Topic); ok {
			list(topic, slices.Compact(slices.Sorted(slices.Values(request.Topics[i].Partitions))))
		}
	}
	return c.answer(response)
}
