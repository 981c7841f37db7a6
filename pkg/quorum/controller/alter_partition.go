package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// AlterPartition (56), versions 2 and 3, decides a leader's proposal to shrink or expand the ISR (KIP-497, KIP-841,
// KIP-903). The checks and their order are Kafka's. A rejected proposal changes nothing.
//
// The whole request can fail with NOT_CONTROLLER, UNSUPPORTED_VERSION or STALE_BROKER_EPOCH. checkProposal has the errors
// for a partition. NEW_LEADER_ELECTED is not a rejection: the proposal was accepted, and the sender lost the leadership
// as a result. Either it completed a reassignment that removes the sender, or the sender has corrupt records and an
// intact replica has joined the ISR.
func (c *Controller) AlterPartition(now ident.Instant, request *kmsg.AlterPartitionRequest) Decision {
	response := request.ResponseKind().(*kmsg.AlterPartitionResponse)
	if !c.active {
		response.ErrorCode = kerr.NotController.Code
		return notController(response)
	}
	c.enter(now)
	defer c.plan()
	sender := ident.NodeID(request.BrokerID)
	if request.Version < 2 {
		response.ErrorCode = kerr.UnsupportedVersion.Code // Earlier versions have no topic ids.
		return c.answer(response)
	}
	if code := c.checkBrokerEpoch(sender, request.BrokerEpoch); code != nil {
		response.ErrorCode = code.Code
		return c.answer(response)
	}
	t := c.begin()
	for _, topic := range request.Topics {
		result := kmsg.NewAlterPartitionResponseTopic()
		result.TopidID = topic.TopicID
		for i := range topic.Partitions {
			result.Partitions = append(result.Partitions, t.alterPartition(request, topic.TopicID, &topic.Partitions[i]))
		}
		response.Topics = append(response.Topics, result)
	}
	return t.commit(response)
}

// A member is a replica in a proposed ISR, with the broker epoch of its last fetch, or -1 if the leader does not know it.
type member struct {
	id    ident.NodeID
	epoch int64
}

// alterPartition decides the proposal for one partition, and adds its record to the transaction.
func (t *tx) alterPartition(request *kmsg.AlterPartitionRequest, topicID ident.UUID, proposal *kmsg.AlterPartitionRequestTopicPartition) kmsg.AlterPartitionResponseTopicPartition {
	result := kmsg.NewAlterPartitionResponseTopicPartition()
	result.Partition = proposal.Partition
	failed := func(code *kerr.Error) kmsg.AlterPartitionResponseTopicPartition {
		result.ErrorCode = code.Code
		return result
	}
	s := t.state() // SerialDecisions: it includes the uncommitted records.
	topic, ok := s.image.TopicByID(topicID)
	if !ok {
		return failed(kerr.UnknownTopicID)
	}
	p, ok := topic.Partition(proposal.Partition)
	if !ok {
		return failed(kerr.UnknownTopicOrPartition)
	}
	var members []member
	if request.Version >= 3 {
		for _, m := range proposal.NewEpochISR {
			members = append(members, member{ident.NodeID(m.BrokerID), m.BrokerEpoch})
		}
	} else {
		for _, id := range proposal.NewISR {
			members = append(members, member{ident.NodeID(id), -1})
		}
	}
	sender := ident.NodeID(request.BrokerID)
	if code := s.checkProposal(p, sender, proposal, members); code != nil {
		return failed(code)
	}
	if !t.room() {
		return failed(kerr.RequestTimedOut) // The batch is full. The leader retries the same proposal.
	}
	tp := ident.TopicPartition{Topic: topicID, Index: proposal.Partition}
	ch := s.change(tp, p, ident.NoNode)
	ch.isr = make([]ident.NodeID, len(members))
	for i, m := range members {
		ch.isr[i] = m.id
	}
	ch.recovery = proposal.LeaderRecoveryState
	ch.election = s.automatic(topic)
	ch.adoptDirectories(members)
	r := ch.record() // It also completes a reassignment that was waiting for this ISR.
	if r == nil {
		// The leader proposes the current ISR in order to fence an earlier proposal whose outcome it does not know, so the
		// partition epoch must still increase. Kafka's leaders never do this, and its controller writes no record.
		r = metadata.NewPartitionChange(0)
		r.TopicID, r.PartitionID = tp.Topic, tp.Index
		r.ISR = p.ISR
	}
	t.add(r)
	changed, err := p.Apply(r)
	if err != nil {
		panic("controller: a change that was just decided does not apply: " + err.Error())
	}
	if r.Leader != metadata.NoLeaderChange && r.Leader != sender {
		return failed(kerr.NewLeaderElected)
	}
	result.LeaderID = int32(changed.Leader)
	result.LeaderEpoch = int32(changed.LeaderEpoch)
	result.PartitionEpoch = changed.PartitionEpoch
	result.ISR = ident.Int32s(changed.ISR)
	result.LeaderRecoveryState = changed.RecoveryState
	return result
}

// checkProposal returns the reason to reject a proposal, or nil.
func (s *state) checkProposal(p *metadata.Partition, sender ident.NodeID, proposal *kmsg.AlterPartitionRequestTopicPartition, members []member) *kerr.Error {
	// CurrentProposal: the proposal must be based on the partition's current state.
	leaderEpoch, partitionEpoch := ident.Epoch(proposal.LeaderEpoch), proposal.PartitionEpoch
	switch {
	case leaderEpoch > p.LeaderEpoch || partitionEpoch > p.PartitionEpoch:
		return kerr.NotController // The leader has newer metadata, so another controller has replaced this one.
	case leaderEpoch < p.LeaderEpoch: // This rejects a proposal from before the removal of a replica.
		return kerr.FencedLeaderEpoch
	case sender != p.Leader:
		return kerr.InvalidRequest
	case partitionEpoch < p.PartitionEpoch:
		return kerr.InvalidUpdateVersion
	}

	// ISRWithinReplicas, without duplicates.
	for i, m := range members {
		if !slices.Contains(p.Replicas, m.id) || slices.ContainsFunc(members[:i], func(o member) bool { return o.id == m.id }) {
			return kerr.InvalidRequest
		}
	}

	// The ISR includes the leader. After an unclean election, the leader is its only member until it has recovered (KIP-704).
	switch state := proposal.LeaderRecoveryState; {
	case !slices.ContainsFunc(members, func(m member) bool { return m.id == p.Leader }):
		return kerr.InvalidRequest
	case state != metadata.Recovered && state != metadata.Recovering:
		return kerr.InvalidRequest
	case state == metadata.Recovering && len(members) > 1:
		return kerr.InvalidRequest
	case state == metadata.Recovering && p.RecoveryState == metadata.Recovered:
		return kerr.InvalidRequest
	}

	// EligibleMembers: a broker may have failed, or even restarted with an empty disk, since its last fetch.
	for _, m := range members {
		if !s.active(m.id) || !s.holdsLog(p, m) {
			return kerr.IneligibleReplica
		}
	}
	return nil
}

// holdsLog reports whether a proposed member still has the log that its leader saw: it has not restarted since, and if
// it joins the ISR, it has re-replicated any corrupt records.
func (s *state) holdsLog(p *metadata.Partition, m member) bool {
	b := s.broker(m.id)
	if b == nil || m.epoch != -1 && m.epoch != b.Epoch {
		return false
	}
	return !damagedIn(p, m.id) || slices.Contains(p.ISR, m.id)
}

// adoptDirectories records the log directories of the replicas that join the ISR. A member with a broker epoch caught up
// under its current registration, so its log is in that registration's directory. Without this, a broker that returned
// with a new disk could never lead.
func (ch *change) adoptDirectories(members []member) {
	for _, m := range members {
		if m.epoch == -1 || slices.Contains(ch.old.ISR, m.id) || ch.online(m.id) {
			continue
		}
		if dir := ch.dir(m.id); dir != ident.UnassignedDirectory {
			ch.setDirectory(m.id, dir)
		}
	}
}
