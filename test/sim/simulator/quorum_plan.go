package simulator

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Traits of a schedule, which can be left out by name (Skip).
const (
	traitNoise    = "noise"     // messages are lost, doubled, late, out of order
	traitSlowDisk = "slow-disk" // some flushes take long
	traitSmall    = "small"     // fetches bring little at a time
	traitMeeting  = "meeting"   // election time-outs so short that candidates meet
	traitWire     = "wire"      // every message goes through Kafka's encoding
	traitSnapshot = "snapshots" // nodes take snapshots
	traitVoters   = "voters"    // voters come and go
	traitClocks   = "clocks"    // clocks jump and drift
	traitRot      = "rot"       // snapshots rot on the disks
	traitCalm     = "calm"      // one follower at a time is disturbed, nothing else
)

var traitNames = []string{traitNoise, traitSlowDisk, traitSmall, traitMeeting, traitWire, traitSnapshot, traitVoters, traitClocks, traitRot, traitCalm}

// traitChances are per thousand schedules.
var traitChances = []int{500, 300, 350, 350, 100, 750, 550, 350, 500, 60}

// quorumPlan is everything that is drawn of a schedule before it begins.
type quorumPlan struct {
	schedule
	voters    int
	observers []ident.NodeID

	noise         Faults
	fetchMaxBytes int32
	snapshotBytes int // of new metadata make a snapshot due
	snapshotChunk int32
	voterLagMax   time.Duration
	// distant makes the noisy network slow enough for overlapping fetches and larger snapshot chunks.
	distant bool
}

func newQuorumPlan(opts QuorumOptions) *quorumPlan {
	d := NewDice(opts.Seed, planStream)
	p := &quorumPlan{voters: 3, observers: []ident.NodeID{10, 11}, fetchMaxBytes: 1 << 20}
	p.drawTraits(d, traitNames, traitChances, opts.Skip)
	if p.traits[traitCalm] {
		for _, name := range []string{traitNoise, traitSlowDisk, traitVoters, traitRot} {
			delete(p.traits, name)
		}
	}
	switch roll := d.IntN(100); {
	case roll < 30:
		p.voters = 5
	case roll < 35:
		p.voters = 1 // and grows
	}
	if opts.Voters != 0 {
		p.voters = opts.Voters
	}
	p.noise = Faults{
		DelayMin: 100 * time.Microsecond, DelayMax: d.Between(time.Millisecond, 20*time.Millisecond),
		Loss: d.IntN(60), Duplicate: d.IntN(60), Reorder: d.IntN(100),
	}
	if wild := d.Chance(300); wild {
		p.noise.Duplicate, p.noise.Reorder = 100+d.IntN(200), 100+d.IntN(300)
	}
	if small := int32(64 + d.IntN(400)); p.traits[traitSmall] {
		p.fetchMaxBytes = small
	}
	p.snapshotBytes = 500 + d.IntN(4000)
	if !p.traits[traitSnapshot] {
		p.snapshotBytes = 0
	}
	p.snapshotChunk = int32(64 + d.IntN(1000))
	p.voterLagMax = d.Between(300*time.Millisecond, 2*time.Second)
	p.faultTime = d.Between(4*time.Second, 10*time.Second)
	p.faults = drawEvents(opts.Seed, 'f', d, d.Between(0, 500*time.Millisecond), p.faultTime, 20*time.Millisecond, 300*time.Millisecond)
	p.proposals = drawEvents(opts.Seed, 'p', d, 0, p.faultTime, time.Millisecond, 70*time.Millisecond)
	if p.distant = d.Chance(600) && p.traits[traitNoise]; p.distant {
		p.noise.DelayMax += 4 * time.Millisecond
		p.noise.DelayMin = p.noise.DelayMax / 2
	}
	return p
}

// distantRoundTrip is a node's raft.Config.DistantRoundTrip. After some restarts it is 0, as in earlier releases.
func (p *quorumPlan) distantRoundTrip(life int) time.Duration {
	if !p.distant || life%3 == 0 {
		return 0
	}
	return 4 * time.Millisecond
}

// start puts the plan into the world's queue, without what is left out.
func (s *quorumSim) start() {
	over := func() bool { return s.check.violation != "" || !s.faulting }
	s.plan.enqueue(s.w, s.plan.faults, s.opts.Skip, over, s.fault)
	s.plan.enqueue(s.w, s.plan.proposals, s.opts.Skip, over, func(e plannedEvent) { s.proposal(e.dice) })
}
