package simulator

import (
	"fmt"
	"time"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
)

// GroupOptions select a schedule of consumer groups. Seed and Skip determine all of it.
type GroupOptions struct {
	Seed uint64
	// Skip leaves parts of the schedule out.
	Skip    Skip
	Verbose bool // keep the text of the trace
}

// GroupReport is the outcome of a schedule of consumer groups.
type GroupReport struct {
	Report
	Counts GroupCounts
}

// GroupCounts shows what the schedules exercised.
type GroupCounts struct {
	Requests, Timeouts                                  int
	Commits, FencedCommits, Fetches                     int // acknowledged; rejected because of the sender; checked
	EagerGrants, CooperativeGrants, ConsumerGrants      int // assignments that members received
	Handovers, ZombieOverlaps                           int // partitions that changed their owner; that a removed member still held
	Upgrades, Downgrades, Expirations, FencedStatic     int
	Loads, EpochsKept, RepeatedWrites, MemoryRejections int // of shards
	Pauses, Restarts, Resubscriptions, TopicChanges     int
	Evictions                                           int // by an administrator
	Elections, Reassigned, Compactions                  int // of the offsets partitions
}

// Add adds o to c.
func (c *GroupCounts) Add(o GroupCounts) { addCounts(c, o) }

const (
	groupSession   = 1500 * time.Millisecond
	groupRebalance = 2 * time.Second
	groupHeartbeat = 150 * time.Millisecond
	groupHealTime  = 40 * time.Second

	// groupClients is the network address of the first client process.
	groupClients = ident.NodeID(401)
	// groupStream and the following streams are the dice of the plan and of the client processes.
	groupStream = 2_000_000
)

// groupTiming shortens Kafka's timeouts to the length of a schedule. Retention is checked, but no offset is old enough.
var groupTiming = group.Timing{
	MinSessionTimeout: time.Second, MaxSessionTimeout: time.Minute, InitialRebalanceDelay: 100 * time.Millisecond,
	SessionTimeout: groupSession, HeartbeatInterval: groupHeartbeat,
	OffsetRetention: 7 * 24 * time.Hour, RetentionCheckInterval: 2 * time.Second,
}

// groupSim adds group coordinators and their clients to a simulated cluster, whose partitions serve as the offsets topic.
type groupSim struct {
	*isrSim
	dice    Dice
	clients *Network
	apps    []*groupApp
	tally   GroupCounts

	processes int  // started so far
	quiet     bool // the clients have stopped committing
	// loaded is the number of records of each partition that the ledgers have seen.
	loaded []int
	// commits are all OffsetCommit requests that reached a shard. The position of each is the offset that it commits.
	commits []*groupCommit
}

// groupApp is an application: one group id and the instances that use it.
type groupApp struct {
	id          string
	log         *isrPartition
	cooperative bool // the classic members' rebalance protocol
	// consumerShare is the chance per 1,000 that a new process uses the consumer protocol instead of the classic one.
	consumerShare int
	slots         []*groupSlot
	members       []*groupMember // the running processes, including those that a newer one has replaced
	ledger        groupLedger
}

// groupSlot is one instance of an application. It outlives its processes.
type groupSlot struct {
	instance *string // nil for a dynamic member
	topics   []string
	process  *groupMember // nil while the instance is down
	// assignedFor is the number of partitions that existed when this instance last assigned them as the leader.
	assignedFor int
}

// RunGroups plays one schedule of consumer groups. The production coordinator core runs on whichever nodes lead the
// partitions of an ISR schedule, under that schedule's faults and invariants, while members of both protocols join, commit,
// pause, restart and migrate. groupLedger lists the additional invariants.
func RunGroups(o GroupOptions) GroupReport {
	s := newGroupSim(o)
	s.play()
	s.tally.Elections, s.tally.Reassigned, s.tally.Compactions = s.counts.Elections, s.counts.Reassigned, s.counts.Compactions
	s.tally.Loads, s.tally.EpochsKept, s.tally.RepeatedWrites = s.shardCounts.loads, s.shardCounts.epochsKept, s.shardCounts.slowWrites
	return GroupReport{s.plan.report(s.w, s.violation(), isrTraitNames), s.tally}
}

func newGroupSim(o GroupOptions) *groupSim {
	// Unclean elections and deleted records lose offsets by design. The coordinator's load is not modelled on corrupt logs.
	skip := o.Skip.with([]string{traitUnclean, traitDeletes, traitRot})
	cluster := newISRSim(ISROptions{Seed: o.Seed, Skip: skip, Verbose: o.Verbose})
	d := NewDice(o.Seed, groupStream)
	s := &groupSim{isrSim: cluster, dice: d, clients: NewNetwork(cluster.w, Calm), loaded: make([]int, len(cluster.parts))}
	for _, p := range s.parts {
		p.newMachine, p.committed = s.newMachine, func() { s.committed(p) }
	}

	// A rebalance takes several writes, so faults are rarer than in an ISR schedule, and the schedule is longer.
	p := s.plan
	p.traits[traitCompact] = d.Chance(600) && !skip[traitCompact]
	p.faultTime = d.Between(8*time.Second, 14*time.Second)
	p.faults = drawEvents(o.Seed, 'f', d, d.Between(0, time.Second), p.faultTime, 50*time.Millisecond, d.Between(700*time.Millisecond, 4*time.Second))
	p.proposals = drawEvents(o.Seed, 'p', d, d.Between(0, time.Second), p.faultTime, 0, d.Between(200*time.Millisecond, 600*time.Millisecond))

	for i, share := range []int{0, 1000, 200, 300, 600} {
		app := &groupApp{id: fmt.Sprintf("g%d", i), cooperative: d.Chance(500), consumerShare: share, ledger: newGroupLedger()}
		app.log = s.parts[group.PartitionFor(app.id, int32(len(s.parts)))]
		for j := range 2 + d.IntN(3) {
			slot := &groupSlot{topics: drawSubscription(d)}
			if instance := fmt.Sprintf("i%d", j); d.Chance(350) {
				slot.instance = &instance
			}
			app.slots = append(app.slots, slot)
		}
		s.apps = append(s.apps, app)
	}
	return s
}

func (s *groupSim) play() {
	if !s.boot() {
		return
	}
	for _, name := range groupTopics[:len(groupTopics)-1] {
		s.createTopic(newGroupTopic(name, s.dice))
	}
	for _, app := range s.apps {
		for _, slot := range app.slots {
			s.w.After(s.dice.Between(0, time.Second), func() { s.startMember(app, slot) })
		}
	}
	s.clients.Faults = s.plan.noise
	s.clients.Faults.Duplicate = 0 // TCP
	if !s.playFaults(s.act) {
		return
	}
	s.heal()
	s.healClients()
	if !s.awaitStableGroups() {
		return
	}
	s.quiet = true
	if !s.until(isrHealTime, "healed", s.atRest) || !s.awaitStableGroups() {
		return
	}
	for _, app := range s.apps {
		s.checkReload(app)
	}
	for _, n := range s.nodes {
		n.closeShards()
	}
}

func (s *groupSim) healClients() {
	s.clients.Heal()
	s.clients.Faults = Calm
	for _, app := range s.apps {
		for _, m := range append([]*groupMember{}, app.members...) {
			if m.slot.process != m {
				m.exit("it was replaced")
			}
		}
	}
}

// awaitStableGroups returns false if some group does not become stable.
func (s *groupSim) awaitStableGroups() bool {
	for deadline := s.w.Now().Add(groupHealTime); s.violation() == ""; s.w.Run(s.w.Now().Add(groupHeartbeat)) {
		problem := ""
		for _, app := range s.apps {
			if what := s.unstable(app); what != "" {
				problem = fmt.Sprintf("group %s: %s", app.id, what)
			}
		}
		if problem == "" {
			return true
		}
		if s.w.Now() > deadline {
			s.fail("GroupProgress: %v after healing: %s%s", groupHealTime, problem, s.describe())
		}
	}
	return false
}
