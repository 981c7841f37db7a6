package simulator

import (
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// isrRequests is what an admin client asks for, with how often it does.
var isrRequests = []choice[func(s *isrSim, d Dice, p *isrPartition)]{
	{30, traitReassign, func(s *isrSim, d Dice, p *isrPartition) { s.reassign(d, p) }},
	{8, traitReassign, func(s *isrSim, d Dice, p *isrPartition) { s.cancel(d, p) }},
	{10, "", func(s *isrSim, d Dice, p *isrPartition) { s.elect(d, p, 0) }},
	{8, traitUnclean, func(s *isrSim, d Dice, _ *isrPartition) { s.elect(d, s.parts[len(s.parts)-1], 1) }},
	{8, "", func(s *isrSim, d Dice, _ *isrPartition) { s.setMinISR(d) }},
	{12, "", func(s *isrSim, d Dice, _ *isrPartition) { s.shutDown(d) }},
	{6, "", func(s *isrSim, d Dice, _ *isrPartition) { s.switchELR(d) }},
}

// request has a client ask for something, of the plan.
func (s *isrSim) request(e plannedEvent) {
	d := e.dice
	if !s.mayFail() {
		return
	}
	if s.plan.disk == FlushSwitched && d.Chance(250) {
		s.switchFlush(d)
		return
	}
	p := s.parts[d.IntN(len(s.parts))]
	choose(d, isrRequests, s.plan.traits)(s, d, p)
}

// ask sends a request to who leads the quorum, or sometimes to anybody. It is not repeated.
func (s *isrSim) ask(d Dice, req kmsg.Request, answered func(kmsg.Response)) {
	to := ident.NodeID(1 + d.IntN(len(s.nodes)))
	if l := s.q.leading(d); l != nil && d.Chance(900) {
		to = l.id
	}
	s.askController(isrAdmin, to, req, answered)
}

func (s *isrSim) createTopics() {
	for _, topic := range s.topics {
		req := kmsg.NewPtrCreateTopicsRequest()
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = topic.name, -1, -1
		for _, p := range s.parts {
			if p.topic == topic.name {
				assignment := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
				assignment.Partition = p.id.Index
				for _, id := range s.plan.replicas[p.index] {
					assignment.Replicas = append(assignment.Replicas, int32(id))
				}
				t.ReplicaAssignment = append(t.ReplicaAssignment, assignment)
			}
		}
		if len(t.ReplicaAssignment) == 0 {
			continue
		}
		configs := map[string]string{topicconfig.MinInsyncReplicas: strconv.Itoa(s.plan.minISR)}
		if topic.unclean {
			configs[topicconfig.UncleanLeaderElectionEnable] = "true"
		}
		if s.plan.disk == FlushAlways {
			configs[topicconfig.FlushMessages] = "1"
		}
		for _, name := range []string{topicconfig.MinInsyncReplicas, topicconfig.UncleanLeaderElectionEnable, topicconfig.FlushMessages} {
			if value, ok := configs[name]; ok {
				config := kmsg.NewCreateTopicsRequestTopicConfig()
				config.Name, config.Value = name, &value
				t.Configs = append(t.Configs, config)
			}
		}
		req.Topics = append(req.Topics, t)
		s.createTopic(req)
	}
}

// createTopic repeats the request until it has worked.
func (s *isrSim) createTopic(req *kmsg.CreateTopicsRequest) {
	if _, ok := s.image.Topic(req.Topics[0].Topic); ok || s.violation() != "" {
		return
	}
	s.ask(s.w.Dice, req, func(kmsg.Response) {})
	s.w.After(isrHeartbeat, func() { s.createTopic(req) })
}

// setConfig changes something of all topics; nil takes it back to what is the default.
func (s *isrSim) setConfig(d Dice, name string, value *string) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, p := range s.parts {
		if p.id.Index > 0 {
			continue
		}
		resource, config := kmsg.NewIncrementalAlterConfigsRequestResource(), kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, p.topic
		config.Name, config.Value, config.Op = name, value, kmsg.IncrementalAlterConfigOpSet
		if value == nil {
			config.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, config)
		req.Resources = append(req.Resources, resource)
	}
	s.ask(d, req, func(kmsg.Response) {})
}

func (s *isrSim) setMinISR(d Dice) {
	low := 1
	if s.plan.seesaw {
		return // a leader must be able to commit alone
	}
	if s.plan.disk == MachineLoss {
		if low = 2; s.image.ELR() {
			return // whoever was eligible by the old one is not any more, and would be missed
		}
	}
	value := strconv.Itoa(low + d.IntN(4-low))
	s.counts.MinISRs++
	s.w.Trace("min ISR is to become %s", value)
	s.setConfig(d, topicconfig.MinInsyncReplicas, &value)
}

// switchELR turns eligible leader replicas on, or off: not while somebody lacks what only they may have.
func (s *isrSim) switchELR(d Dice) {
	level := int16(1)
	if s.image.ELR() {
		if level = 0; s.plan.traits[traitELR] {
			return
		}
	}
	for _, n := range s.nodes {
		if !s.mayForget(n) {
			return
		}
	}
	s.counts.Features++
	s.calmUntil = max(s.calmUntil, s.w.Now().Add(3*time.Second)) // the request may be late
	s.setELR(d, level)
}

// turnOffELR repeats the request until it has worked.
func (s *isrSim) turnOffELR() {
	if s.image.ELR() && s.violation() == "" {
		s.setELR(s.w.Dice, 0)
		s.w.After(isrHeartbeat, s.turnOffELR)
	}
}

func (s *isrSim) setELR(d Dice, level int16) {
	s.w.Trace("eligible leader replicas are to be of version %d", int(level))
	s.setFeature(d, metadata.FeatureELR, level)
}

func (s *isrSim) setFeature(d Dice, name string, level int16) {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.Version = 1
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = name, level, 1
	if level == 0 || level < s.image.Feature(name) {
		update.UpgradeType = 2
	}
	req.FeatureUpdates = append(req.FeatureUpdates, update)
	s.ask(d, req, func(kmsg.Response) {})
}

// reassign gives a partition other replicas: adds, removes, swaps, or puts another one first.
func (s *isrSim) reassign(d Dice, p *isrPartition) {
	size := []int{3, 3, 3, 2, 4, 1}[d.IntN(6)]
	if size == 1 && s.plan.disk == MachineLoss {
		size = 3
	}
	var target []int32
	for _, i := range d.Perm(len(s.nodes))[:size] {
		target = append(target, int32(i+1))
	}
	s.w.Trace("partition %d is to be on %v", p.index, target)
	s.alterAssignment(d, p, target)
}

func (s *isrSim) cancel(d Dice, p *isrPartition) {
	if state := s.partition(p); state.Reassigning() {
		s.counts.Cancels++
		s.w.Trace("the reassignment of partition %d is cancelled", p.index)
		s.alterAssignment(d, p, nil)
	}
}

// askedLately says whether a reassignment may still take effect that was asked for.
func (s *isrSim) askedLately(p *isrPartition) bool {
	return p.asked > 0 && s.w.Now() < p.asked.Add(3*time.Second)
}

func (s *isrSim) alterAssignment(d Dice, p *isrPartition, target []int32) {
	p.asked = s.w.Now()
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Version = 1
	topic, part := kmsg.NewAlterPartitionAssignmentsRequestTopic(), kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	topic.Topic, part.Partition, part.Replicas = p.topic, p.id.Index, target
	topic.Partitions = append(topic.Partitions, part)
	req.Topics = append(req.Topics, topic)
	s.ask(d, req, func(kmsg.Response) {})
}

// elect asks for an election: 0 of the preferred leader, 1 of anybody.
func (s *isrSim) elect(d Dice, p *isrPartition, kind int8) {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.ElectionType = 2, kind
	topic := kmsg.NewElectLeadersRequestTopic()
	topic.Topic, topic.Partitions = p.topic, []int32{p.id.Index}
	req.Topics = append(req.Topics, topic)
	s.counts.ElectLeaders++
	s.w.Trace("an election of kind %d of partition %d is asked for", kind, p.index)
	s.ask(d, req, func(kmsg.Response) {})
}

// shutDown has a node ask to be let go. It stops by itself when it is, or is killed when that takes too long.
func (s *isrSim) shutDown(d Dice) {
	n := s.nodes[d.IntN(len(s.nodes))]
	if !n.up || n.paused || n.stopping || n.brokerEpoch < 0 {
		return
	}
	s.w.Trace("node %d is to stop", n.id)
	n.stopping = true
	n.sendHeartbeat()
	n.endAfter(d, d.Between(isrSession, 3*isrSession))
}

// endAfter kills a node that does not stop, but not while another one has just lost something.
func (n *isrNode) endAfter(d Dice, wait time.Duration) {
	n.after(wait, func() {
		if !n.s.mayFail() {
			n.endAfter(d, isrHeartbeat)
			return
		}
		n.kill()
		n.restartAfter(d.Between(isrHeartbeat, isrSession))
	})
}

// moveLeader makes a partition's second replica the preferred one and elects it. Unlike a crash, that leaves the old leader's
// requests in flight, and takes no time.
func (s *isrSim) moveLeader(d Dice, p *isrPartition) {
	state := s.partition(p)
	if !s.mayFail() || state.Reassigning() {
		return
	}
	var order []int32
	for i := range state.Replicas {
		order = append(order, int32(state.Replicas[(i+1)%len(state.Replicas)]))
	}
	s.alterAssignment(d, p, order)
	s.w.After(150*time.Millisecond, func() { s.elect(d, p, 0) })
}
