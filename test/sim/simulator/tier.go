package simulator

import (
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// TierOptions select a schedule of tiered storage. Seed and Skip determine all of it.
type TierOptions struct {
	Seed    uint64
	Skip    Skip
	Verbose bool // keep the text of the trace
}

// TierReport is the outcome of a schedule of tiered storage.
type TierReport struct {
	Report
	Counts TierCounts
}

// TierCounts shows what the schedules exercised.
type TierCounts struct {
	Elections, UncleanElections, Crashes, CheckpointCrashes, NewVolumes int
	FailedRequests, LostResponses, LateWrites, DeposedRequests, Losses  int
	Manifests, Pages, Cuts, Adoptions, RepeatedMarkers                  int
	Evictions, Deletions, Expirations, Compactions, Switches            int
	RemoteReads, RemoteAborts, Lookups                                  int
	Downloads, Borrows                                                  int // restores of untiered and of tiered topics
	Points, PointRestores                                               int
}

// Add adds o to c.
func (c *TierCounts) Add(o TierCounts) { addCounts(c, o) }

const (
	tierTick, tierFaultTime, tierHealTime = 40 * time.Millisecond, 30 * time.Second, 90 * time.Second

	traitStore, traitCrash, traitBackup, traitUntiered = "store", "crash", "backup", "untiered"
	traitSwitch, traitByTime, traitBySize              = "switch", "by-time", "by-size"
	traitPoints                                        = "points"
)

var tierTraitNames = []string{traitStore, traitCrash, traitUnclean, traitDelete, traitByTime, traitBySize, traitBackup, traitUntiered, traitCompact, traitSwitch, traitPoints}

var noLimits = log.Limits{Ms: -1, Bytes: -1}

// tierSim has a partition with a bucket, and at times a second cluster that restores it.
type tierSim struct {
	scene
	counts TierCounts
	model  tierModel
	store  *tierStore
	source *tierCluster
	// restore is the one in progress, or nil.
	restore *tierRestore
	// points is nil if the source keeps none.
	points *tierPoints

	objectBytes int64
	interval    time.Duration
	// healed ends the faults and the writes.
	healed bool
}

func newTierSim(o TierOptions) *tierSim {
	s := &tierSim{scene: scene{w: NewWorld(o.Seed), plan: &schedule{faultTime: tierFaultTime}}, model: newTierModel()}
	s.w.Verbose = o.Verbose
	d := NewDice(o.Seed, planStream)
	s.plan.drawTraits(d, tierTraitNames, []int{750, 700, 550, 400, 250, 250, 500, 350, 550, 300, 600}, o.Skip)
	traits := s.plan.traits
	traits[traitBackup] = traits[traitBackup] || traits[traitUntiered] && !traits[traitSwitch]
	traits[traitPoints] = traits[traitPoints] && traits[traitBackup]
	// After an unclean election or a deletion, a compacted log need not have the table of its history.
	if traits[traitCompact] = traits[traitCompact] && traits[traitUntiered]; traits[traitCompact] {
		traits[traitUnclean], traits[traitDelete], traits[traitByTime], traits[traitBySize] = false, false, false, false
	}
	// The smallest size yields pages, and with the largest the last object is uploaded repeatedly.
	s.objectBytes = []int64{100, 500, 3000, 1 << 20}[d.IntN(4)]
	s.interval = d.Between(100*time.Millisecond, 3*time.Second)
	s.model.retention = noLimits
	if ms := 2000 + d.Int64N(20_000); traits[traitByTime] {
		s.model.retention.Ms = ms
	}
	if bytes := 1000 + d.Int64N(20_000); traits[traitBySize] {
		s.model.retention.Bytes = bytes
	}
	s.plan.faults = drawEvents(o.Seed, 'f', d, 0, tierFaultTime, 0, d.Between(100*time.Millisecond, 800*time.Millisecond))
	s.plan.proposals = drawEvents(o.Seed, 'p', d, 0, tierFaultTime, 0, d.Between(150*time.Millisecond, 600*time.Millisecond))
	return s
}

// RunTier plays one schedule. Production archivers upload a partition under faults of the store and of the brokers, while other
// clusters restore it. tier_check.go has the invariants.
func RunTier(o TierOptions) TierReport {
	s := newTierSim(o)
	s.start()
	over := func() bool { return s.healed || s.failed != "" }
	s.plan.enqueue(s.w, s.plan.faults, o.Skip, over, s.fault)
	s.plan.enqueue(s.w, s.plan.proposals, o.Skip, over, func(e plannedEvent) { s.write(e.dice) })
	s.runFor(tierFaultTime, nil)
	s.heal()
	s.store.close()
	return TierReport{s.plan.report(s.w, s.failed, tierTraitNames), s.counts}
}

func (s *tierSim) start() {
	traits := s.plan.traits
	s.store = newTierStore(s)
	s.source = newTierCluster(s, "source", tierConfig{tiered: !traits[traitUntiered], compacted: traits[traitCompact], backup: traits[traitBackup], retention: s.model.retention})
	if traits[traitPoints] {
		s.points = newTierPoints(s, s.w.Dice)
	}
	s.model.everUntiered = traits[traitUntiered]
	s.source.drained = s.noteAcknowledgements
	s.source.start(0, 0, 1, 2)
}

// runFor reports whether done, which may be nil, became true in time.
func (s *tierSim) runFor(d time.Duration, done func() bool) bool {
	for end := s.w.Now().Add(d); s.failed == "" && s.w.Now() < end; {
		s.w.Run(s.w.Now().Add(tierTick))
		s.source.tick()
		if s.points != nil {
			s.points.tick()
		}
		s.checkOffsets()
		if s.stepRestore(); done != nil && done() {
			return true
		}
	}
	return false
}

func (s *tierSim) fault(e plannedEvent) {
	d, c := e.dice, s.source
	id, until := ident.NodeID(d.IntN(3)), s.w.Now().Add(d.Between(100*time.Millisecond, 5*time.Second))
	elect := func(id ident.NodeID) {
		if d.Chance(500) {
			c.staleUntil[c.meta.Leader] = until
			c.skipped[c.meta.Leader] += time.Duration(d.IntN(2)) * time.Minute
		}
		c.elect(id)
	}
	choose(d, []choice[func()]{
		{12, "", func() { c.retain(id, log.Limits{Ms: d.Int64N(3000) - 1, Bytes: d.Int64N(2000)}) }},
		{3, "", func() { c.flush(id) }},
		{4, "", func() { s.checkLeader(d) }},
		{2, "", func() { s.beginRestore() }},
		{4, traitPoints, func() { s.beginRestore() }},
		{4, "", func() { s.counts.Elections++; elect(c.meta.ISR[d.IntN(len(c.meta.ISR))]) }},
		{1, "", func() { c.restart(id) }},
		{5, "", func() { c.pausedUntil[id] = until }},
		{1, "", func() { c.staleUntil[id] = until }},
		{2, traitStore, func() { c.cutOffUntil[id] = until }},
		{1, traitStore, func() { c.cutOffUntil = [3]ident.Instant{until, until, until} }},
		{2, "", func() { c.skipped[id] += time.Minute }},
		{2, traitStore, func() { s.store.flakyUntil = until }},
		{2, traitCrash, func() { s.crash(id, d); c.settle() }},
		{1, traitCrash, func() { c.disks[id].crash = &trioCrash{after: d.IntN(40), strike: func() { s.crash(id, d) }} }},
		{3, traitCrash, func() {
			c.disks[id].crash = &trioCrash{tierlog.CheckpointFile, d.IntN(1 << d.IntN(6)), func() { s.counts.CheckpointCrashes++; s.crash(id, d) }}
		}},
		{2, traitCrash, func() {
			if s.plan.traits[traitUnclean] || !c.lastInISR(id) {
				s.counts.NewVolumes++
				c.replaceVolume(id)
			}
		}},
		{6, traitUnclean, func() {
			if !slices.Contains(c.meta.ISR, id) {
				s.counts.UncleanElections++
				elect(id)
			}
		}},
		{2, traitDelete, func() { s.deleteRecords(ident.Offset(d.Int64N(int64(c.leader().HighWatermark()) + 1))) }},
		{1, traitDelete, func() { s.deleteRecords(c.leader().HighWatermark()) }},
		{14, traitCompact, func() {
			if c.compact(id) {
				s.counts.Compactions++
			}
		}},
		{5, traitSwitch, func() {
			if !c.config.compacted || d.Chance(300) {
				s.switchTiering()
			}
		}},
	}, s.plan.traits)()
}

func (s *tierSim) crash(id ident.NodeID, d Dice) {
	keep := []int{0, 50, 100}[d.IntN(3)]
	if !s.plan.traits[traitUnclean] && (s.source.lastInISR(id) || s.source.crashing()) {
		keep = 100
	}
	s.counts.Crashes++
	s.source.kill(id, d, keep)
}

func (s *tierSim) deleteRecords(before ident.Offset) {
	s.w.Trace("a client deletes below %d", before)
	s.model.mayDelete = max(s.model.mayDelete, before)
	s.source.leader().DeleteRecords(s.w.Now(), replication.DeleteRecords{Before: before, Timeout: 5 * time.Second})
	s.source.flush(s.source.meta.Leader)
}

// switchTiering also ends compaction, which a tiered topic cannot have.
func (s *tierSim) switchTiering() {
	c := s.source
	s.counts.Switches++
	c.config.tiered, c.config.compacted = !c.config.tiered, false
	s.w.Trace("remote.storage.enable becomes %t", c.config.tiered)
	s.model.everUntiered, s.model.disabling = true, s.model.disabling || !c.config.tiered
	s.checkOffsets()
	c.publish()
}

// write appends a batch or ends a transaction on a replica that believes that it leads.
func (s *tierSim) write(d Dice) {
	first := d.IntN(3)
	for i := range 3 {
		p := s.source.replicas[(first+i)%3]
		if p.Core().Role() != replication.Leader {
			continue
		}
		if open := p.Log().Producers().AbortMarkers(); len(open) > 0 && d.Chance(350) {
			marker := open[d.IntN(len(open))]
			marker.Commit = d.Chance(500)
			s.endTransaction(p, marker)
		} else if d.Chance(250) {
			s.produce(p, d, s.model.firstProducer+d.Int64N(tierProducers))
		} else {
			s.produce(p, d, noProducer)
		}
		return
	}
}

// produce appends a batch, which is transactional if it has a producer. Timestamps are not in order.
func (s *tierSim) produce(p *exec.Partition, d Dice, producer int64) {
	b := batch.NewBuilder(0, 0, s.wallMillis())
	if producer != noProducer {
		b.Producer(producer, 0, int32(s.model.written))
		b.Transactional()
	}
	records := make([]*tierRecord, 1+d.IntN(3))
	for i := range records {
		s.model.written++
		// Rare keys stay deleted for long enough to show a lost tombstone.
		r := &tierRecord{key: fmt.Sprint("k", d.IntN(1+d.IntN(40))), timestamp: s.wallMillis() - d.Int64N(1500), producer: producer}
		var value []byte
		if !d.Chance(200) {
			value = fmt.Append(nil, s.model.written)
		}
		b.AppendAt(r.timestamp, []byte(r.key), value)
		records[i], r.value = r, string(value)
	}
	raw := b.Build()
	if producer != noProducer {
		s.model.sent[records[0]] = slices.Clone(raw)
	}
	s.offer(p, records, len(raw), func(ev replication.Produce) { p.ProduceAsCoordinator(s.w.Now(), ev, raw) })
}

func (s *tierSim) endTransaction(p *exec.Partition, marker batch.Marker) {
	marker.Commit = s.model.outcome(s.model.branches[p.Core().LeaderEpoch()], marker.ProducerID, marker.Commit)
	r := &tierRecord{timestamp: s.wallMillis(), producer: marker.ProducerID, marker: true, commit: marker.Commit}
	s.offer(p, []*tierRecord{r}, len(marker.Batch(0)), func(ev replication.Produce) { p.ProduceMarker(s.w.Now(), s.wallMillis(), ev, marker) })
}

// offer adds the records to the model before the append, because a crash can interrupt it and still keep them.
func (s *tierSim) offer(p *exec.Partition, records []*tierRecord, bytes int, produce func(replication.Produce)) {
	m, epoch := &s.model, p.Core().LeaderEpoch()
	records[0].bytes = int64(bytes)
	m.branches[epoch] = append(m.branches[epoch], records...)
	m.offered = append(m.offered, tierAck{epoch: epoch, end: ident.Offset(len(m.branches[epoch]))})
	s.w.Trace("epoch %d appends up to %d, producer %d, marker: %t", epoch, len(m.branches[epoch]), records[0].producer, records[0].marker)
	produce(replication.Produce{Token: replication.Token(len(m.offered)), Acks: -1, Timeout: 10 * time.Second})
	s.source.settle()
}

// heal ends the faults and the transactions, and waits for the bucket and the replicas.
func (s *tierSim) heal() {
	c := s.source
	if s.healed = true; s.failed != "" {
		return
	}
	for id := range c.disks {
		c.disks[id].crash = nil
	}
	if !s.runFor(tierHealTime, s.caughtUp) {
		p := c.leader()
		s.fail("CatchesUp: the ISR is %v, the leader spans %d to %d, locally from %d, and its archiver reports %+v",
			c.meta.ISR, p.StartOffset(), p.Log().EndOffset(), p.Log().StartOffset(), c.archivers[c.meta.Leader].Status())
	}
	s.beginRestore()
	s.runFor(tierHealTime, func() bool { return s.restore == nil })
	s.checkRepairs()
	s.checkEvicts()
	for i := 0; i < len(c.replicas) && s.failed == ""; i++ { // Each replica must be able to serve the whole log.
		if c.elect((c.meta.Leader + 1) % 3); !s.runFor(tierHealTime, s.caughtUp) || !s.checkLeader(s.w.Dice) {
			s.fail("CatchesUp: replica %d cannot serve the log: %+v", c.meta.Leader, c.archivers[c.meta.Leader].Status())
		}
	}
	s.checkSwept()
}

// caughtUp also ends the leader's open transactions.
func (s *tierSim) caughtUp() bool {
	c, p := s.source, s.source.leader()
	if c.behind != [3]bool{} || p.Core().Role() != replication.Leader {
		return false
	}
	for _, marker := range p.Log().Producers().AbortMarkers() {
		s.endTransaction(p, marker)
	}
	for _, replica := range c.replicas {
		if replica.HighWatermark() != p.Log().EndOffset() || replica.StartOffset() < p.StartOffset() {
			return false
		}
	}
	a, m := c.archivers[c.meta.Leader], c.manifest
	if status := a.Status(); len(c.meta.ISR) < 3 || s.restore != nil || s.store.pending > 0 || status.OverdueAt != ident.Never {
		return false
	}
	if !c.config.tiered && !c.config.backup {
		return m == nil || m.End == 0
	}
	return m != nil && m.End == p.Log().EndOffset() && m.Start >= p.StartOffset() && m.LeaderEpoch == c.meta.LeaderEpoch
}
