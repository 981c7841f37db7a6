package simulator

import (
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// MirrorOptions select a schedule of a mirror. Seed and Skip determine all of it.
type MirrorOptions struct {
	Seed    uint64
	Skip    Skip
	Verbose bool // keep the text of the trace
}

// MirrorReport is the outcome of a schedule of a mirror.
type MirrorReport struct {
	Report
	Counts MirrorCounts
}

// MirrorCounts shows what the schedules exercised.
type MirrorCounts struct {
	Appends, SourceElections, TargetElections, UncleanElections, Compactions, Deletions int
	Truncated, Overtaken, Diverged, Skipped, MissingHeads                               int // findings of a Copier
	Truncations, Resets                                                                 int // of the target's leader
	Aborts, CleanFailbacks                                                              int // at a promotion; without a resync
}

// Add adds o to c.
func (c *MirrorCounts) Add(o MirrorCounts) { addCounts(c, o) }

const (
	mirrorTick, mirrorPhase, mirrorHealTime = 40 * time.Millisecond, 15 * time.Second, 90 * time.Second

	traitDelete, traitFailback = "delete", "failback"
)

var mirrorTraitNames = []string{traitCompact, traitUnclean, traitDelete, traitFailback}

// mirrorSim has 2 clusters with one partition each, and a model of the operator.
type mirrorSim struct {
	scene
	counts MirrorCounts

	source, target *mirrorSide
	copy           mirrorCopy
	// consent stands for spec.resync.
	consent bool
	// resyncCut is set while a forced promotion ends a resync, whose emptied replicas can still be elected.
	resyncCut bool
	// healed ends the faults and the writes.
	healed bool
	// quiet pauses the writes, as for a planned failover.
	quiet bool
	// committed is the target's highest high watermark since records were last discarded with consent.
	committed ident.Offset
	records   int64 // produced so far
	// keys and producers count those in use. Producer 0 has no id, and those from 3 on are transactional.
	keys, producers int
}

func newMirrorSim(o MirrorOptions) *mirrorSim {
	s := &mirrorSim{scene: scene{w: NewWorld(o.Seed), plan: &schedule{faultTime: 2 * mirrorPhase}}, keys: 12, producers: 5}
	s.w.Verbose = o.Verbose
	d := NewDice(o.Seed, planStream)
	s.plan.drawTraits(d, mirrorTraitNames, []int{400, 700, 600, 600}, o.Skip)
	// Compaction can hide a truncation of the source, which is a documented limit.
	if s.plan.traits[traitCompact] {
		s.plan.traits[traitUnclean], s.plan.traits[traitDelete] = false, false
	}
	s.plan.faults = drawEvents(o.Seed, 'f', d, 0, s.plan.faultTime, 0, d.Between(300*time.Millisecond, 2*time.Second))
	s.plan.proposals = drawEvents(o.Seed, 'p', d, 0, s.plan.faultTime, 0, d.Between(100*time.Millisecond, 500*time.Millisecond))
	return s
}

// RunMirror plays one schedule. A production Copier copies a partition under elections, restarts, truncation, deletion and
// compaction in both clusters. Halfway, most schedules promote the copy by force and fail back. mirror_check.go has the
// invariants.
func RunMirror(o MirrorOptions) MirrorReport {
	s := newMirrorSim(o)
	s.source, s.target = newMirrorSide(s, "a"), newMirrorSide(s, "b")
	over := func() bool { return s.healed || s.failed != "" }
	s.plan.enqueue(s.w, s.plan.faults, o.Skip, over, s.fault)
	s.plan.enqueue(s.w, s.plan.proposals, o.Skip, over, s.write)
	s.target.relink(mirrorlink.Seeding)
	s.copy.pausedUntil = s.w.Now().Add(s.w.Between(0, 5*time.Second))
	s.runFor(mirrorPhase, nil)
	if s.plan.traits[traitFailback] {
		s.failOver()
	}
	s.runFor(s.plan.faultTime-time.Duration(s.w.Now()), nil)
	s.heal()
	return MirrorReport{s.plan.report(s.w, s.failed, mirrorTraitNames), s.counts}
}

func (s *mirrorSim) now() mirror.Time {
	return mirror.Time{Monotonic: s.w.Now(), WallMillis: s.wallMillis()}
}

// runFor reports whether done, which may be nil, became true in time.
func (s *mirrorSim) runFor(d time.Duration, done func() bool) bool {
	for end := s.w.Now().Add(d); s.failed == "" && s.w.Now() < end; {
		s.w.Run(s.w.Now().Add(mirrorTick))
		s.source.replicate(s.w.Dice)
		s.target.replicate(s.w.Dice)
		s.stepCopy()
		s.checkKept()
		if s.operate(); done != nil && done() {
			return true
		}
	}
	return false
}

// operate makes the transitions of mirrorplan.
func (s *mirrorSim) operate() {
	p, reported := s.progress()
	stopped := reported && p.Problem != nil && slices.Contains([]string{nodeapi.MirrorTruncated, nodeapi.MirrorOvertaken, nodeapi.MirrorDiverged}, p.Problem.Reason)
	next := map[mirrorlink.State]mirrorlink.State{
		mirrorlink.Seeding: mirrorlink.Copying, mirrorlink.Checking: mirrorlink.Copying, mirrorlink.Discarding: mirrorlink.Seeding, mirrorlink.Closing: mirrorlink.Promoted,
	}[s.target.link.State]
	switch {
	case reported && p.Gaps != 0:
		s.counts.Skipped++
		s.target.link.Gaps |= p.Gaps
		s.target.elect(s.target.meta.Leader)
	case reported && p.Problem != nil && !stopped && p.Problem.Reason != nodeapi.MirrorUnreachable:
		s.fail("Runs: %s: %s", p.Problem.Reason, p.Problem.Message)
	case stopped && (s.consent || s.healed):
		s.countFinding(p.Problem.Reason)
		s.consent = false
		s.target.relink(mirrorlink.Discarding)
	case reported && p.MissingHead != nil && s.target.link.State.Copies() && (s.consent || s.healed):
		s.counts.MissingHeads++
		s.consent = false
		s.target.relink(mirrorlink.Discarding)
	case reported && p.Done && next != "" && s.w.Chance(200):
		if s.target.link.State == mirrorlink.Checking {
			s.counts.CleanFailbacks++
		}
		s.target.relink(next)
	}
}

func (s *mirrorSim) countFinding(reason string) {
	*map[string]*int{nodeapi.MirrorTruncated: &s.counts.Truncated, nodeapi.MirrorOvertaken: &s.counts.Overtaken, nodeapi.MirrorDiverged: &s.counts.Diverged}[reason]++
}

// failOver promotes the copy by force. The clusters then swap their roles, so the old source becomes the target.
func (s *mirrorSim) failOver() {
	if s.w.Chance(300) {
		s.quiet = true
		s.runFor(5*time.Second, func() bool { return s.target.leader().Log().EndOffset() == s.source.leader().Log().EndOffset() })
	}
	s.counts.Aborts += s.target.leader().Log().Producers().OpenTransactions()
	s.resyncCut = s.target.link.State == mirrorlink.Discarding
	s.target.relink(mirrorlink.Closing)
	if !s.runFor(mirrorHealTime, func() bool { return s.target.link.State == mirrorlink.Promoted }) {
		s.fail("Promotes: the forced promotion has not finished")
	}
	s.checkPromoted()
	s.quiet, s.resyncCut = false, false
	s.diverge(s.w.IntN(1 << s.w.IntN(6)))
	s.source, s.target, s.copy, s.committed = s.target, s.source, mirrorCopy{}, 0
	// Later records of a key would hide a wrong value, and a marker survives compaction.
	s.keys, s.producers = 1+s.w.IntN(s.keys), 1+s.w.IntN(s.producers)
	s.diverge(s.w.IntN(60))
	s.target.relink(mirrorlink.Checking)
	s.copy.pausedUntil = s.w.Now().Add(s.w.Between(0, 5*time.Second))
}

// diverge writes to the source while nothing copies it, and lets compaction remove what the other cluster could compare.
func (s *mirrorSim) diverge(writes int) {
	if !s.plan.traits[traitCompact] {
		return
	}
	for range writes {
		s.write(plannedEvent{dice: s.w.Dice})
		s.source.replicate(s.w.Dice)
	}
	for id := range s.source.replicas {
		s.source.compact(ident.NodeID(id))
	}
}

func (s *mirrorSim) fault(e plannedEvent) {
	d, side := e.dice, s.source
	if d.Chance(500) {
		side = s.target
	}
	id, outage := ident.NodeID(d.IntN(3)), s.w.Now().Add(d.Between(100*time.Millisecond, 4*time.Second))
	choose(d, []choice[func()]{
		{4, "", func() {
			if side.elect(side.meta.ISR[d.IntN(len(side.meta.ISR))]); side == s.source {
				s.counts.SourceElections++
			} else {
				s.counts.TargetElections++
			}
		}},
		{2, "", func() { side.restart(id) }},
		{5, "", func() { side.pausedUntil[id] = outage }},
		{2, "", func() { s.copy.pausedUntil = outage }},
		{3, "", func() { s.consent = true }},
		{6, traitUnclean, func() {
			if !slices.Contains(s.source.meta.ISR, id) {
				s.counts.UncleanElections++
				s.source.elect(id)
			}
		}},
		{6, traitCompact, func() { side.compact(id) }},
		{2, traitDelete, func() {
			p := s.source.leader()
			before := max(p.HighWatermark()-ident.Offset(d.IntN(30)), 0)
			s.counts.Deletions++
			s.w.Trace("the source deletes below %d", before)
			p.DeleteRecords(s.w.Now(), replication.DeleteRecords{Before: before})
			s.source.settle()
		}},
		{1, traitDelete, func() { // as retention does before a topic is taken over
			p := s.target.leader()
			before := max(p.HighWatermark()-ident.Offset(d.IntN(30)), 0)
			s.w.Trace("the copy deletes below %d", before)
			p.DeleteRecords(s.w.Now(), replication.DeleteRecords{Before: before})
			s.target.settle()
		}},
	}, s.plan.traits)()
}

// write appends a batch to the source, or ends a transaction. Each record has its own timestamp and value.
func (s *mirrorSim) write(e plannedEvent) {
	if s.quiet {
		return
	}
	d, p := e.dice, s.source.leader()
	defer s.source.settle()
	if open := p.Log().Producers().AbortMarkers(); len(open) > 0 && d.Chance(300) {
		marker := open[d.IntN(len(open))]
		marker.Commit = d.Chance(600)
		p.ProduceMarker(s.w.Now(), s.now().WallMillis, replication.Produce{Acks: 1}, marker)
		return
	}
	b := batch.NewBuilder(0, 0, sceneEpochMs+s.records)
	if kind := int64(d.IntN(s.producers)); kind > 0 {
		if b.Producer(int64(s.source.name[0])*10+kind, 0, int32(s.records)); kind > 2 {
			b.Transactional()
		}
	}
	for range 1 + d.IntN(4) {
		value := fmt.Append(nil, s.records)
		if d.Chance(150) {
			value = nil
		}
		b.AppendAt(sceneEpochMs+s.records, fmt.Append(nil, "k", d.IntN(s.keys)), value)
		s.records++
	}
	p.ProduceAsCoordinator(s.w.Now(), replication.Produce{Acks: 1}, b.Build())
}

// heal ends the faults and the source's transactions, and consents to every resync.
func (s *mirrorSim) heal() {
	s.healed = true
	p := s.source.leader()
	for _, marker := range p.Log().Producers().AbortMarkers() {
		p.ProduceMarker(s.w.Now(), s.now().WallMillis, replication.Produce{Acks: 1}, marker)
	}
	// A paused follower can be in the ISR with all records, and still lack the high watermark.
	resumed := slices.Max(s.target.pausedUntil[:]).Add(time.Second)
	caughtUp := func() bool {
		p, reported := s.progress()
		return reported && s.target.link.State == mirrorlink.Copying && p.SettledMillis > 2000 && len(s.target.meta.ISR) == 3 &&
			p.SourceEnd == s.source.leader().Log().EndOffset() && s.w.Now() > resumed
	}
	if !s.runFor(mirrorHealTime, caughtUp) {
		p, _ := s.progress()
		s.fail("CatchesUp: after %v without faults, the link is in %s, the ISR is %v, and the progress is %+v (%v)", mirrorHealTime, s.target.link.State, s.target.meta.ISR, p, p.Problem)
	}
	s.checkIdentical()
}
