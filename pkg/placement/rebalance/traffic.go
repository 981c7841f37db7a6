package rebalance

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Samples is the number of intervals in the window over which traffic is measured.
const Samples = 5

// Rates is the clients' traffic to one partition, in bytes per second. It does not depend on the assignment.
type Rates struct {
	Write, Read int64
	// RackRead has the reads that stay in a rack whichever replica leads (KIP-392). They are not part of Read.
	RackRead map[string]int64
}

// Traffic is a partition's rates over a window. It is compact, because the operator keeps one for every active partition.
type Traffic struct {
	write, read [Samples]float32
	rackRead    *[Samples]map[string]int64 // nil without such reads
	median      Rates
}

// Sample returns the rates of one interval.
func (t *Traffic) Sample(i int) Rates {
	r := Rates{Write: int64(t.write[i]), Read: int64(t.read[i])}
	if t.rackRead != nil {
		r.RackRead = t.rackRead[i]
	}
	return r
}

// NewTraffic takes the rates of each interval. The planner uses their median, which a burst does not affect.
func NewTraffic(samples [Samples]Rates) *Traffic {
	median := func(rate func(Rates) int64) int64 {
		var values [Samples]int64
		for i, sample := range samples {
			values[i] = rate(sample)
		}
		slices.Sort(values[:])
		return values[Samples/2]
	}
	t := new(Traffic)
	t.median.Write = median(func(r Rates) int64 { return r.Write })
	t.median.Read = median(func(r Rates) int64 { return r.Read })
	for i, sample := range samples {
		t.write[i], t.read[i] = float32(sample.Write), float32(sample.Read)
		if sample.RackRead == nil {
			continue
		}
		if t.rackRead == nil {
			t.rackRead = new([Samples]map[string]int64)
		}
		t.rackRead[i] = sample.RackRead
		for rack := range sample.RackRead {
			t.median.AddRackRead(rack, 0)
			t.median.RackRead[rack] = median(func(r Rates) int64 { return r.RackRead[rack] })
		}
	}
	return t
}

// AddRackRead adds to the reads in a rack.
func (r *Rates) AddRackRead(rack string, rate int64) {
	if r.RackRead == nil {
		r.RackRead = map[string]int64{}
	}
	r.RackRead[rack] += rate
}

// noTraffic is shared by all idle partitions.
var noTraffic = new(Traffic)

// leadership is the load that follows the leader: it sends each write to every follower, and serves the consumers.
func (r Rates) leadership(replicas int) int64 { return r.Write*int64(replicas-1) + r.Read }

// loadOf returns what a replica receives and sends while the preferred leader leads.
func (m *model) loadOf(p *partition, r Rates, broker int) int64 {
	load := r.Write
	if p.replicas[0] == broker {
		load += r.leadership(len(p.replicas))
	}
	if r.RackRead != nil {
		load += r.RackRead[m.rackName[broker]] / int64(m.inRack(p, m.rack[broker]))
	}
	return load
}

// Loads returns the bytes per second that each broker receives and sends.
func Loads(c Cluster) map[ident.NodeID]int64 {
	m, loads := newModel(c), map[ident.NodeID]int64{}
	for b, load := range m.newGauge(false).level {
		loads[m.ids[b]] = load
	}
	return loads
}

// HoldBusy returns a copy in which the partitions with more than twice the mean traffic are Fixed, so that Plan refines
// the placement with the others and does not undo Relieve. It holds none while Imbalance has something to report.
func HoldBusy(c Cluster) Cluster {
	loads, total := make([]int64, len(c.Partitions)), int64(0)
	for i, p := range c.Partitions {
		if p.Traffic != nil {
			loads[i] = p.Traffic.median.Write + p.Traffic.median.leadership(len(p.Replicas))
			for _, rate := range p.Traffic.median.RackRead {
				loads[i] += rate
			}
			total += loads[i]
		}
	}
	if total < minLoad*startPercent/100 || Imbalance(c) != "" {
		return c
	}
	c.Partitions = slices.Clone(c.Partitions)
	for i, load := range loads {
		if load > 2*total/int64(len(loads)) {
			c.Partitions[i].Fixed = true
		}
	}
	return c
}
