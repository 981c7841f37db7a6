package simulator

import (
	"fmt"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ISROptions shape a schedule of partitions, nodes, controllers and quorum. Seed, Skip and Disk say all of it.
type ISROptions struct {
	Seed uint64
	// Skip leaves parts of the schedule out.
	Skip    Skip
	Verbose bool // keep the text of the trace
	// Disk: "" draws one.
	Disk DiskMode
	// Visit is told of each state that the partitions are in, as a number in which neither offsets, epochs nor times
	// count, only how they compare.
	Visit func(state uint64)
}

// DiskMode says what is flushed when, and which crashes may happen under it.
type DiskMode string

// The modes under which no acknowledged record may be lost (docs/storage.md).
const (
	// PageCache with process crashes: the page cache survives each of them.
	PageCache DiskMode = "page-cache"
	// MachineLoss: page cache, and now and then one machine loses what was not flushed, or its disk, while the others
	// are well.
	MachineLoss DiskMode = "machine-loss"
	// FlushAlways, and any machine may lose what was not flushed at any time.
	FlushAlways DiskMode = "flush-always"
	// FlushSwitched: flush: Always is switched on and off while the topics are used. Any machine may lose what was not
	// flushed at any time, from when all have taken it over until it is switched off.
	FlushSwitched DiskMode = "flush-switched"
)

// ISRReport is what a schedule came to.
type ISRReport struct {
	Report
	Disk   DiskMode
	Counts ISRCounts
}

const (
	isrHealTime     = 20 * time.Second
	clientHealTime  = 40 * time.Second
	isrLagTime      = time.Second
	isrSession      = 1500 * time.Millisecond
	isrHeartbeat    = 300 * time.Millisecond
	isrFetchWait    = 200 * time.Millisecond
	isrFetchTimeout = 800 * time.Millisecond
)

// The ids of those who are no nodes.
const (
	isrProducers = ident.NodeID(101)
	isrConsumers = ident.NodeID(201)
	isrAdmin     = ident.NodeID(301)
)

// isrTopic is a topic that is created at first. One that allows unclean elections exists only in schedules with that trait.
type isrTopic struct {
	name       string
	partitions int
	unclean    bool
}

var isrTopics = []isrTopic{{"t", 2, false}, {"u", 1, true}}

// isrPartition is one of the partitions.
type isrPartition struct {
	index   int // in isrSim.parts
	topic   string
	id      ident.TopicPartition // once it is created
	unclean bool
	check   *isrChecker
	rots    []*isrRot
	// forgot are the nodes that have lost records and have not joined the ISR again, with the life that had them.
	forgot map[ident.NodeID]ident.UUID
	// tracked says that ISR and ELR name all who hold what is committed. Who left before there was an ELR is in neither.
	tracked bool
	// asked is when its last reassignment was asked for: it may take effect for a while from then on.
	asked ident.Instant
	// newMachine is set if the partition's leader runs a coordinator.
	newMachine func(*shard) shardMachine
	// committed, unless it is nil, is called when check.truth may have grown.
	committed func()
}

// isrSim is one cluster: nodes that hold replicas and are members of the metadata quorum, with a controller in each
// voter, and clients.
type isrSim struct {
	opts    ISROptions
	plan    *isrPlan
	w       *World
	q       *quorumSim
	net     *Network // fetches, produces
	control *Network // to and from controllers: what an earlier connection carried may arrive after what a later one did

	image      *metadata.Image // committed
	nodes      []*isrNode
	topics     []isrTopic
	parts      []*isrPartition
	producers  []*isrProducer
	consumers  []*isrConsumer
	check      *clusterChecker
	counts     ISRCounts
	faults     bool          // the time of faults
	calmUntil  ident.Instant // nothing but a loss of a machine happens before
	lost       *isrNode      // whose machine lost what counted, until it is in no ISR by it any more
	lostLife   ident.UUID    // incarnation of that life
	flush      isrFlush
	ambush     isrAmbush
	lastStream fetchstream.ID
	storeDice  Dice // of the relay
	// txns is set if transactional producers replace the producers, and the consumers are read_committed.
	txns        *txnSim
	shardCounts shardCounts
	// comparedAt is when all logs were compared last, same whether they were the same.
	comparedAt ident.Instant
	same       bool
}

// RunISR plays one schedule: four or five nodes with the shipping executors and cores of partitions, controller and
// quorum on simulated disks, clients, reassignments, elections and faults; then everything heals and must come to rest
// in order. Every invariant is checked after every step of a node and with each committed change of metadata.
func RunISR(o ISROptions) ISRReport {
	s := newISRSim(o)
	s.run()
	s.counts.QuorumLeaders = len(s.q.check.leaders)
	s.counts.Metadata = len(s.q.check.committed)
	return ISRReport{s.plan.report(s.w, s.violation(), isrTraitNames), s.plan.disk, s.counts}
}

func newISRSim(o ISROptions) *isrSim { return newCluster(o, isrTopics) }

func newCluster(o ISROptions, topics []isrTopic) *isrSim {
	w := NewWorld(o.Seed)
	w.Verbose = o.Verbose
	s := &isrSim{opts: o, plan: newISRPlan(o), w: w, topics: topics, image: metadata.Empty()}
	s.check, s.storeDice = newClusterChecker(s), NewDice(o.Seed, relayStream)
	below := s.plan.quorumBelow(NewDice(o.Seed, planStream+2))
	s.q = newQuorumIn(w, QuorumOptions{Seed: o.Seed}, below, s)
	s.net, s.control = NewNetwork(w, Calm), NewNetwork(w, Calm)
	for _, topic := range topics {
		for i := range topic.partitions {
			if topic.unclean && !s.plan.traits[traitUnclean] {
				continue
			}
			p := &isrPartition{index: len(s.parts), topic: topic.name, unclean: topic.unclean, forgot: map[ident.NodeID]ident.UUID{}}
			p.id.Index = int32(i)
			p.check = newISRChecker(s, p)
			s.parts = append(s.parts, p)
		}
	}
	w.Trace("seed %d disk %s, %d nodes, min ISR %d, %v", o.Seed, string(s.plan.disk), s.plan.nodes, s.plan.minISR, fmt.Sprint(s.plan.traitsOf(isrTraitNames)))
	return s
}

func (s *isrSim) violation() string { return s.q.check.violation }

func (s *isrSim) fail(format string, args ...any) { s.q.check.fail(format, args...) }

func (s *isrSim) run() {
	if !s.boot() {
		return
	}
	for i, p := range s.parts {
		s.producers = append(s.producers, newISRProducer(s, isrProducers+ident.NodeID(2*i), p, !p.unclean))
		if i != 1 {
			s.producers = append(s.producers, newISRProducer(s, isrProducers+ident.NodeID(2*i+1), p, false))
		}
		s.consumers = append(s.consumers, newISRConsumer(s, isrConsumers+ident.NodeID(i), p))
	}
	if !s.playFaults(s.request) {
		return
	}
	s.heal()
	if s.until(isrHealTime, "healed", s.atRest) && s.counts.Rots == 0 {
		for _, p := range s.parts {
			p.check.recoverable()
		}
	}
	s.q.check.replayed()
}

// boot starts the nodes and creates the topics. It returns false after a violation.
func (s *isrSim) boot() bool {
	s.q.populate()
	for _, meta := range s.q.nodes {
		n := newISRNode(s, meta)
		s.nodes = append(s.nodes, n)
	}
	for _, n := range s.nodes {
		n.start()
	}
	if !s.until(10*time.Second, "the nodes register", s.allActive) {
		return false
	}
	if !s.plan.traits[traitELR] {
		s.turnOffELR()
		if !s.until(5*time.Second, "there are no eligible leader replicas", func() bool { return !s.image.ELR() }) {
			return false
		}
	}
	s.createTopics()
	return s.until(5*time.Second, "the topics are there", s.allCreated)
}

// playFaults plays the planned faults, and passes the planned proposals to request. It returns false after a violation.
func (s *isrSim) playFaults(request func(plannedEvent)) bool {
	s.faults, s.q.faulting = true, true
	s.net.Faults, s.control.Faults = s.plan.noise, s.plan.control
	if s.plan.traits[traitNoise] {
		s.q.net.Faults = s.q.plan.noise
	}
	over := func() bool { return s.violation() != "" || !s.faults }
	s.plan.enqueue(s.w, s.plan.faults, s.opts.Skip, over, s.fault)
	s.plan.enqueue(s.w, s.plan.proposals, s.opts.Skip, over, request)
	s.nextUpkeep()
	if last := s.parts[len(s.parts)-1]; s.plan.seesaw && last.unclean {
		s.w.After(100*time.Millisecond, func() { s.seesaw(last, 0) })
	}
	s.q.tendVoters()
	s.w.RunUntil(s.w.Now().Add(s.plan.faultTime), func() bool { return s.violation() != "" })
	return s.violation() == ""
}

// until runs until done, and says what was missing if that takes longer than limit.
func (s *isrSim) until(limit time.Duration, what string, done func() bool) bool {
	end := s.w.Now().Add(limit)
	s.w.RunUntil(end, func() bool { return s.violation() != "" || done() })
	if s.violation() == "" && !done() {
		s.fail("Progress: after %v not yet: %s: %s%s", limit, what, s.lacking(), s.describe())
	}
	return s.violation() == ""
}

// heal ends all faults.
func (s *isrSim) heal() {
	s.faults, s.q.faulting = false, false
	s.w.Trace("heal")
	for _, net := range s.networks() {
		net.Heal()
		net.Faults = Calm
	}
	for _, n := range s.nodes {
		n.meta.failSync = false
		n.meta.rightClock()
		n.resume()
		if !n.up {
			n.start()
		}
	}
	s.q.check.healedAt = s.w.Now()
	for _, p := range s.producers {
		p.stopAfter = p.acked + 3
	}
}
