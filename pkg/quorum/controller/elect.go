package controller

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// The election types of ElectLeaders (KIP-460).
const (
	preferredElection int8 = 0
	uncleanElection   int8 = 1
)

// ElectLeaders (43) elects preferred leaders, which never loses records, or, for partitions without a leader, the
// live replica with the longest log, which may; see PrepareElections. Per partition: UNKNOWN_TOPIC_OR_PARTITION, ELECTION_NOT_NEEDED,
// PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE. With null topics all partitions are asked for and
// those that need no election are left out of the answer. A logposition.DesignatedElection can also fail with
// INVALID_UPDATE_VERSION.
func (c *Controller) ElectLeaders(now ident.Instant, request *kmsg.ElectLeadersRequest) Decision {
	response := request.ResponseKind().(*kmsg.ElectLeadersResponse)
	if !c.active {
		response.ErrorCode = kerr.NotController.Code
		return notController(response)
	}
	c.enter(now)
	defer c.plan()
	kind := request.ElectionType
	if request.Version < 1 {
		kind = preferredElection
	}
	var designation *logposition.Designation
	if d, ok := logposition.DesignationOf(request); ok {
		kind, designation = uncleanElection, &d
	}
	if kind != preferredElection && kind != uncleanElection {
		response.ErrorCode = kerr.InvalidRequest.Code
		for _, topic := range request.Topics {
			entry := kmsg.ElectLeadersResponseTopic{Topic: topic.Topic}
			for _, index := range topic.Partitions {
				entry.Partitions = append(entry.Partitions, kmsg.ElectLeadersResponseTopicPartition{Partition: index, ErrorCode: response.ErrorCode})
			}
			response.Topics = append(response.Topics, entry)
		}
		return c.answer(response)
	}
	t := c.begin()
	if request.Topics == nil {
		for topic := range c.appended.image.Topics() {
			answer := kmsg.NewElectLeadersResponseTopic()
			answer.Topic = topic.Name
			for index := range topic.Partitions() {
				if p := t.elect(topic.Name, index, kind, designation); p.ErrorCode != kerr.ElectionNotNeeded.Code {
					answer.Partitions = append(answer.Partitions, p)
				}
			}
			if len(answer.Partitions) > 0 {
				response.Topics = append(response.Topics, answer)
			}
		}
	}
	for _, topic := range request.Topics {
		answer := kmsg.NewElectLeadersResponseTopic()
		answer.Topic = topic.Topic
		for _, index := range topic.Partitions {
			answer.Partitions = append(answer.Partitions, t.elect(topic.Topic, index, kind, designation))
		}
		response.Topics = append(response.Topics, answer)
	}
	return t.commit(response)
}

// elect decides one partition of an ElectLeaders request.
func (t *tx) elect(name string, index int32, kind int8, designation *logposition.Designation) kmsg.ElectLeadersResponseTopicPartition {
	answer := kmsg.NewElectLeadersResponseTopicPartition()
	answer.Partition = index
	refuse := func(code *kerr.Error, message *string) kmsg.ElectLeadersResponseTopicPartition {
		answer.ErrorCode, answer.ErrorMessage = code.Code, message
		return answer
	}
	s := t.state()
	topic, ok := s.image.Topic(name)
	if !ok {
		return refuse(kerr.UnknownTopicOrPartition, text("No such topic as %s", name))
	}
	p, ok := topic.Partition(index)
	if !ok {
		return refuse(kerr.UnknownTopicOrPartition, text("No such partition as %s-%d", name, index))
	}
	ch := s.change(ident.TopicPartition{Topic: topic.ID, Index: index}, p, ident.NoNode)
	switch {
	case kind == preferredElection && p.Leader == preferred(p), kind == uncleanElection && p.Leader != ident.NoNode:
		return refuse(kerr.ElectionNotNeeded, nil)
	case !t.room():
		return refuse(kerr.PolicyViolation, text("Too many elections in one request; retry this partition"))
	case kind == preferredElection:
		ch.election = electPreferred
	case designation == nil:
		ch.election = electUnclean
	case !designation.Current(s.image, ch.tp):
		return refuse(kerr.InvalidUpdateVersion, text("The candidates of %s-%d have changed since the leader was chosen; compare them again", name, index))
	case !slices.Contains(p.Replicas, designation.Leader) || !ch.alive(designation.Leader):
		return refuse(kerr.EligibleLeadersNotAvailable, text("Broker %d is not a live replica of %s-%d", designation.Leader, name, index))
	default:
		ch.election, ch.designated = electUnclean, designation.Leader
	}
	r := ch.record()
	switch {
	case r != nil:
		t.add(r)
		return answer
	case kind == preferredElection:
		return refuse(kerr.PreferredLeaderNotAvailable, nil)
	case slices.ContainsFunc(p.Replicas, ch.alive): // callers must not conclude that there is no candidate
		return refuse(kerr.RequestTimedOut, text("The replicas of %s-%d have not reported their log positions yet; retry the election", name, index))
	}
	return refuse(kerr.EligibleLeadersNotAvailable, nil)
}

// PrepareElections starts collecting the log positions that a request for unclean elections needs, and reports whether
// the request can be decided now. Until then, which is at most PositionTimeout, ElectLeaders responds with
// REQUEST_TIMED_OUT for the partitions that wait.
func (c *Controller) PrepareElections(now ident.Instant, request *kmsg.ElectLeadersRequest) (ready bool) {
	if !c.active || request.Version < 1 || request.ElectionType != uncleanElection {
		return true
	}
	c.enter(now)
	defer c.plan()
	s := &c.appended
	var partitions []ident.TopicPartition
	if request.Topics == nil {
		partitions = s.leaderless()
	}
	for _, wanted := range request.Topics {
		if topic, ok := s.image.Topic(wanted.Topic); ok {
			for _, index := range wanted.Partitions {
				partitions = append(partitions, ident.TopicPartition{Topic: topic.ID, Index: index})
			}
		}
	}
	ready = true
	for _, tp := range partitions {
		p, ok := s.image.Partition(tp)
		if !ok || p.Leader != ident.NoNode {
			continue
		}
		ch := s.change(tp, p, ident.NoNode)
		ch.election, ch.elr = electUnclean, p.ELR
		if _, from := ch.elect(); from == afterSurvey {
			c.startSurvey(tp)
			ready = false
		}
	}
	return ready
}

// preferred is the replica that should lead; ident.NoNode in a partition without replicas, which only a foreign
// log can have.
func preferred(p *metadata.Partition) ident.NodeID {
	if len(p.Replicas) == 0 {
		return ident.NoNode
	}
	return p.Replicas[0]
}

// maxBalance is how many leaders move in one round, as in Kafka.
const maxBalance = 1000

// balanceDelay is how long after its registration a broker receives no leaderships from balancing. DNS caches may still
// have its previous address, so clients and followers could not reach it.
const balanceDelay = time.Minute

// SetGatedBrokers replaces the brokers that periodic balancing skips because clients may not reach them. Failover and
// requested elections can still choose them. The caller must not modify ids afterwards.
func (c *Controller) SetGatedBrokers(ids []ident.NodeID) { c.gated = ids }

func (c *Controller) justRegistered(id ident.NodeID) bool {
	s := c.sessions[id]
	return s != nil && c.now < s.newUntil
}

// balance moves leadership back to preferred replicas that are in sync, and elects for partitions that have no
// leader though their topic came to allow an unclean election meanwhile.
func (c *Controller) balance() []Decision {
	if c.now < c.nextBalance {
		return nil
	}
	c.nextBalance = c.now.Add(c.cfg.BalanceInterval)
	c.unsettled = true
	decisions := c.settle()
	t := c.begin()
	s := t.state()
	for topic := range s.image.Topics() {
		for index, p := range topic.Partitions() {
			// One that can't lead is no reason to try (KAFKA-9866), and one whose disk is slow would give it back.
			first := preferred(p)
			if p.Leader == ident.NoNode || p.Leader == first || !slices.Contains(p.ISR, first) || c.slow(first) ||
				c.justRegistered(first) || slices.Contains(c.gated, first) {
				continue
			}
			ch := s.change(ident.TopicPartition{Topic: topic.ID, Index: index}, p, ident.NoNode)
			if !ch.lead(first) {
				continue
			}
			if len(t.records) == maxBalance || !t.room() {
				c.nextBalance = c.now.Add(c.cfg.MaxIdleInterval)
				break
			}
			ch.election = electPreferred
			if r := ch.record(); r != nil {
				t.add(r)
			}
		}
	}
	if len(t.records) > 0 {
		d := t.commit(nil)
		d.Reason = fmt.Sprintf("moving leadership of %d partitions to their preferred replicas", len(d.Records))
		decisions = append(decisions, d)
	}
	return decisions
}
