package simulator

import (
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// TransactionOptions select a schedule of transactions. Seed and Skip determine all of it.
type TransactionOptions struct {
	Seed uint64
	// Skip leaves parts of the schedule out.
	Skip    Skip
	Verbose bool // keep the text of the trace
}

// TransactionReport is the outcome of a schedule of transactions.
type TransactionReport struct {
	Report
	Counts TransactionCounts
}

// TransactionCounts shows what the schedules exercised.
type TransactionCounts struct {
	OldCommits, TV2Commits, Aborts, TimedOut        int // transactions
	Fenced, FencedCommits, Recoveries, Rollovers    int // processes; their commit requests; epochs raised on request; producer ids replaced
	Stragglers, Withheld                            int // delayed messages; those of the old protocol that were dropped instead
	Unverified, Reverified                          int // writes that the coordinator did not confirm; that a marker overtook
	StaleMarkers, FencedMarkers, UnstableOffsets    int // rejected for the producer's epoch; the coordinator's; fetches
	Delivered, Filtered                             int // records that consumers received
	Pauses, LevelChanges, MemoryRejections          int
	Loads, Elections, Truncations, Resets           int
	Compactions, Deletions, Reassigned, ClockFaults int
}

// Add adds o to c.
func (c *TransactionCounts) Add(o TransactionCounts) { addCounts(c, o) }

const (
	txnAppCount = 4
	// txnGroup is the group of all applications, and txnInput their input topic. That exists only in metadata: the record at
	// each offset is its number.
	txnGroup, txnInput = "pipeline", "a"
	// txnStream and the following streams are the dice of the plan and of the client processes.
	txnStream = 3_000_000
)

var txnTopics = []isrTopic{{name: "state", partitions: 2}, {name: "offsets", partitions: 1}, {name: "output", partitions: 2}}

// txnSim adds both kinds of coordinator and transactional clients to a simulated cluster.
type txnSim struct {
	*isrSim
	dice  Dice
	tally TransactionCounts
	level txn.Version // at first

	// The first output partition is never compacted.
	states, outputs []*isrPartition
	offsets         *isrPartition

	apps        []*txnApp
	processes   int   // started so far
	producerIDs int64 // allocated so far
	quiet       bool  // no process starts any more

	attempts []*txnAttempt
	ledgers  []txnLedger // by partition
	// intercept is set by scripted tests. It receives each message, and returns true if it takes over its delivery.
	intercept func(txnMessage) bool
}

// txnApp is an application that copies one input partition to the outputs, under one transactional id.
type txnApp struct {
	id    string
	input int32
	log   *isrPartition // of its coordinator
	// tv2Share is the chance per 1,000 that a new process supports TV2.
	tv2Share int
	// timeout is the transaction timeout of processes that start without faults.
	timeout time.Duration
	// inherited, unless it is txn.NoProducer, is the id's identity before the first record of the log.
	inherited txn.Producer

	current   *txnProcess   // nil while the application is down
	processes []*txnProcess // the running ones, including zombies
	echoes    map[*isrPartition]txnEcho
	txnHistory
}

// RunTransactions plays one schedule of transactions. The production cores of both coordinators and the production partitions
// run under the faults and invariants of an ISR schedule, while clients of both protocols consume, transform and produce.
// txnLedger lists the additional invariants.
func RunTransactions(o TransactionOptions) TransactionReport {
	s := newTxnSim(o)
	s.play()
	t, c := &s.tally, &s.counts
	t.Loads, t.Elections, t.Truncations, t.Resets = s.shardCounts.loads, c.Elections, c.Truncations, c.Resets
	t.Compactions, t.Deletions, t.Reassigned, t.ClockFaults = c.Compactions, c.Deletions+c.Retentions, c.Reassigned, s.q.counts.Clocks
	return TransactionReport{s.plan.report(s.w, s.violation(), isrTraitNames), s.tally}
}

func newTxnSim(o TransactionOptions) *txnSim {
	// Unclean elections lose markers by design. The coordinators' load is not modelled on corrupt logs.
	skip := o.Skip.with([]string{traitUnclean, traitRot})
	cluster := newCluster(ISROptions{Seed: o.Seed, Skip: skip, Verbose: o.Verbose}, txnTopics)
	d, parts := NewDice(o.Seed, txnStream), cluster.parts
	s := &txnSim{isrSim: cluster, dice: d, states: parts[:2], offsets: parts[2], outputs: parts[3:], ledgers: make([]txnLedger, len(parts))}
	s.level = []txn.Version{txn.TV0, txn.TV1, txn.TV2, txn.TV2, txn.TV2}[d.IntN(5)]
	cluster.txns = s
	for i := range s.ledgers {
		s.ledgers[i].coordinatorEpochs = map[int64]ident.Epoch{}
	}
	for _, p := range s.states {
		p.newMachine = s.newTxnMachine
	}
	s.offsets.newMachine = s.newOffsetsMachine

	// A transaction needs up to 4 partitions, so faults are rarer than in an ISR schedule.
	p := s.plan
	for len(p.replicas) < len(parts) {
		p.replicas = append(p.replicas, drawReplicas(d, p.nodes))
	}
	p.traits[traitCompact] = d.Chance(500) && !skip[traitCompact]
	p.faultTime = d.Between(8*time.Second, 12*time.Second)
	p.faults = drawEvents(o.Seed, 'f', d, d.Between(0, time.Second), p.faultTime, 50*time.Millisecond, d.Between(time.Second, 5*time.Second))
	p.proposals = drawEvents(o.Seed, 'p', d, d.Between(0, time.Second), p.faultTime, 0, d.Between(300*time.Millisecond, 900*time.Millisecond))

	for i, share := range [txnAppCount]int{0, 1000, 1000, 500} {
		app := &txnApp{id: fmt.Sprintf("x%d", i), input: int32(i), tv2Share: share, timeout: 2 * time.Second, inherited: txn.NoProducer}
		app.ongoing, app.echoes = map[txn.Producer]ident.Offset{}, map[*isrPartition]txnEcho{}
		app.log = s.states[group.PartitionFor(app.id, int32(len(s.states)))]
		if d.Chance(400) {
			app.inherited = txn.Producer{ID: s.newProducerID(), Epoch: int16(32766 - d.IntN(12))}
		}
		s.apps = append(s.apps, app)
	}
	return s
}

func (s *txnSim) newProducerID() int64 {
	s.producerIDs++
	return s.producerIDs
}

func (s *txnSim) play() {
	if !s.prepare() {
		return
	}
	for _, app := range s.apps {
		s.w.After(s.dice.Between(0, 300*time.Millisecond), func() { s.startProcess(app) })
	}
	if s.playFaults(s.act) {
		s.finish()
	}
}

// prepare starts the cluster and the consumers. It returns false after a violation.
func (s *txnSim) prepare() bool {
	if !s.boot() {
		return false
	}
	input := newGroupTopic(txnInput, s.dice)
	input.Topics[0].NumPartitions = txnAppCount
	s.createTopic(input)
	for i, p := range s.outputs {
		s.consumers = append(s.consumers, newISRConsumer(s.isrSim, isrConsumers+ident.NodeID(i), p))
	}
	return s.await("Progress", func() string {
		if levelOf(s.image) != s.level {
			s.setFeature(s.dice, metadata.FeatureTransaction, int16(s.level))
			return "transaction.version is not set"
		}
		if countPartitions(s.image) == 0 {
			return "the input does not exist"
		}
		return ""
	})
}

func levelOf(image *metadata.Image) txn.Version {
	return txn.Version(image.Feature(metadata.FeatureTransaction))
}

// finish ends the faults and requires new commits. It then kills all clients, so that only timeouts can end their transactions.
func (s *txnSim) finish() {
	s.heal()
	before := len(s.attempts)
	if !s.await("TransactionProgress", func() string {
		for _, app := range s.apps {
			if app.lastAcked == nil || app.lastAcked.number < before {
				return app.id + " has not committed"
			}
		}
		return ""
	}) {
		return
	}
	s.quiet = true
	for _, app := range s.apps {
		for _, p := range slices.Clone(app.processes) {
			p.exit("the schedule ends")
		}
	}
	s.w.Run(max(s.w.Now(), s.q.check.healedAt.Add(txnMaxDelay)).Add(txnRequestTimeout)) // for the messages in flight
	if !s.await("StableOffsetAdvances", s.unfinished) || !s.await("Progress", s.lacking) {
		return
	}
	if s.checkComplete(); !s.await("Progress", s.lacking) { // Its OffsetFetch requests write records.
		return
	}
	for _, p := range s.parts {
		s.readAll(p)
		p.check.recoverable()
	}
	for _, n := range s.nodes {
		n.closeShards()
	}
}
