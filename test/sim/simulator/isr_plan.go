package simulator

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Traits of an ISR schedule, which can be left out by name (Skip).
const (
	traitLate     = "late"     // nodes apply metadata late, each by itself
	traitPolicy   = "balance"  // leadership goes back to preferred replicas within a second
	traitUnclean  = "unclean"  // there is a topic that allows unclean elections
	traitCompact  = "compact"  // the records have keys, and logs are compacted
	traitDeletes  = "deletes"  // clients delete records
	traitReassign = "reassign" // partitions get other replicas
	traitELR      = "elr"      // eligible leader replicas are kept: any machine may lose its memory as long as only one has
	traitGhosts   = "ghosts"   // what earlier lives of a node have sent arrives late, again and again
	traitPipeline = "pipeline" // most followers are pipelined
	traitRelay    = "relay"    // their records travel through a store
)

var isrTraitNames = []string{
	traitNoise, traitSlowDisk, traitLate, traitPolicy, traitUnclean, traitCompact, traitDeletes, traitReassign, traitClocks, traitRot, traitGhosts, traitSnapshot, traitELR,
	traitPipeline, traitRelay,
}

// isrTraitChances are per thousand schedules. traitPipeline and traitRelay are drawn last, so that skipping them replays older seeds.
var isrTraitChances = []int{800, 300, 500, 500, 300, 250, 400, 750, 300, 400, 300, 300, 750}

// allTraits are those of both kinds of schedule.
var allTraits = func() []string {
	names := append([]string{}, traitNames...)
	seen := map[string]bool{}
	for _, name := range names {
		seen[name] = true
	}
	for _, name := range slices.Concat(isrTraitNames, mirrorTraitNames) {
		if !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	return names
}()

// isrPlan is everything that is drawn of an ISR schedule before it begins.
type isrPlan struct {
	schedule
	disk       DiskMode
	nodes      int
	minISR     int
	flushApart bool
	// seesaw: the partition with unclean elections has 2 replicas, which crash in turns, and its records are deleted and
	// compacted like those of the others.
	seesaw   bool
	replicas [][]ident.NodeID // of each partition at first
	noise    Faults           // between nodes and clients
	control  Faults           // to and from the controller
}

func newISRPlan(opts ISROptions) *isrPlan {
	d := NewDice(opts.Seed, planStream)
	p := &isrPlan{nodes: 4 + d.IntN(2), minISR: 1 + d.IntN(2), flushApart: d.Chance(500)}
	p.drawTraits(d, isrTraitNames[:len(isrTraitChances)], isrTraitChances, opts.Skip)
	p.disk = []DiskMode{PageCache, MachineLoss, FlushAlways, FlushSwitched}[d.IntN(4)]
	if opts.Disk != "" {
		p.disk = opts.Disk
	}
	if p.disk == MachineLoss {
		p.minISR = 2
	}
	for range isrTopics[0].partitions + isrTopics[1].partitions {
		p.replicas = append(p.replicas, drawReplicas(d, p.nodes))
	}
	if p.seesaw = p.traits[traitUnclean] && p.traits[traitDeletes]; p.seesaw {
		p.replicas[len(p.replicas)-1] = []ident.NodeID{ident.NodeID(p.nodes), ident.NodeID(1 + opts.Seed%3)} // only one is a voter
		if p.disk != MachineLoss {
			p.minISR = 1
		}
	}
	p.noise, p.control = Calm, Calm
	p.noise.DelayMax = d.Between(time.Millisecond, 20*time.Millisecond)
	p.noise.Loss, p.noise.Duplicate, p.noise.Reorder = d.IntN(30), d.IntN(50), d.IntN(200)
	p.control.DelayMax, p.control.Loss = d.Between(time.Millisecond, 100*time.Millisecond), d.IntN(50)
	p.control.Duplicate, p.control.Reorder = d.IntN(50), d.IntN(100)
	if !p.traits[traitNoise] {
		p.noise, p.control = Calm, Calm
	}
	p.faultTime = d.Between(5*time.Second, 9*time.Second)
	faultGap, proposalGap := 700*time.Millisecond, 900*time.Millisecond
	if p.seesaw { // it needs time for all its turns, and mostly a working quorum
		p.faultTime, faultGap, proposalGap = 9*time.Second, 4*faultGap, 4*proposalGap
	}
	p.faults = drawEvents(opts.Seed, 'f', d, d.Between(0, 500*time.Millisecond), p.faultTime, 50*time.Millisecond, faultGap)
	p.proposals = drawEvents(opts.Seed, 'p', d, d.Between(0, time.Second), p.faultTime, 50*time.Millisecond, proposalGap)
	if d.Chance(500) && !opts.Skip[traitPipeline] {
		p.traits[traitPipeline] = true
		p.traits[traitRelay] = d.Chance(400) && !opts.Skip[traitRelay]
	}
	return p
}

func drawReplicas(d Dice, nodes int) (replicas []ident.NodeID) {
	for _, i := range d.Perm(nodes)[:3] {
		replicas = append(replicas, ident.NodeID(i+1))
	}
	return replicas
}

// quorumBelow is the plan of the metadata quorum: three voters, which are data nodes too, and observers. Its faults are
// those of the nodes.
func (p *isrPlan) quorumBelow(d Dice) *quorumPlan {
	q := &quorumPlan{
		schedule: schedule{traits: map[string]bool{}, faultTime: p.faultTime},
		voters:   3, fetchMaxBytes: 1 << 20, snapshotChunk: int32(256 + d.IntN(4000)), voterLagMax: 2 * time.Second,
	}
	for id := q.voters + 1; id <= p.nodes; id++ {
		q.observers = append(q.observers, ident.NodeID(id))
	}
	for _, name := range []string{traitNoise, traitSlowDisk, traitClocks, traitSnapshot} {
		q.traits[name] = p.traits[name]
	}
	if q.traits[traitSnapshot] {
		q.snapshotBytes = 2000 + d.IntN(8000)
	}
	q.noise = Faults{DelayMin: 100 * time.Microsecond, DelayMax: d.Between(time.Millisecond, 10*time.Millisecond), Loss: d.IntN(30), Duplicate: d.IntN(30), Reorder: d.IntN(50)}
	return q
}
