package rebalance

import (
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/placement/failover"
)

// A scope is a set of partitions whose failover should be even: those of the cluster, or those of a large topic.
type scope struct {
	failures []failure // by eligible broker
	// shared counts the partitions by any 2 of their replicas.
	shared [][]int
}

// A failure is the outcome of the elections after one broker has failed.
type failure struct {
	// A survivor's load is the sum of its base and the partitions that it inherits. The base is the broker's preferred
	// leaders in the cluster's scope, and 0 in a topic's.
	base, inherits []int
	// survivors marks the eligible brokers that the racks allow to share a partition with the failed one.
	survivors []bool
	// reorderable is false if none of the failed broker's partitions may change its preferred leader.
	reorderable bool
	// Loads from floor to floor+tolerance cost nothing, and others the weighted square of their distance from that range.
	floor, tolerance, weight int
}

// A member is a partition's place in a scope. heir is the broker that inherits it from its preferred leader, or -1.
type member struct {
	*scope
	heir int
}

// minTolerance is the tolerance of a scope with fewer than 30 partitions per broker.
const minTolerance = 2

// clusterWeight makes any cost in the cluster's scope outweigh those of the topics.
const clusterWeight = 1 << 24

// inCluster returns the part of a change in cost that is in the cluster's scope, without its weight.
func inCluster(change int) int { return int(math.Round(float64(change) / clusterWeight)) }

// predictFailover builds the scopes. Its elections and floors are those with the lowest cost, so a change that lowers
// the cost while the floors and the other heirs stay as they are also lowers the cost of the next call.
func (m *model) predictFailover() {
	m.scopes = []*scope{m.clusterScope()}
	var byTopic [][]*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		for len(byTopic) <= p.topic {
			byTopic = append(byTopic, nil)
		}
		if len(p.replicas) > 0 {
			byTopic[p.topic] = append(byTopic[p.topic], p)
		}
	}
	for _, topic := range byTopic {
		// A smaller topic leaves no survivor more than 2 partitions.
		if len(topic) > 2*m.eligible && len(byTopic) > 1 {
			m.scopes = append(m.scopes, m.newScope(topic, make([]int, len(m.ids)), 1))
		}
	}
}

// clusterScope returns the scope of all partitions, and removes them from their other scopes.
func (m *model) clusterScope() *scope {
	all := make([]*partition, 0, len(m.partitions))
	for i := range m.partitions {
		p := &m.partitions[i]
		if p.scopes = p.scopes[:0]; len(p.replicas) > 0 {
			all = append(all, p)
		}
	}
	return m.newScope(all, m.leaders.total, clusterWeight)
}

// firstMiss returns the first broker whose failure leaves the survivors more than 10% and 2 apart, or -1. That is the
// documented target, which the tolerance only approximates. It predicts all elections again, and drops the topics' scopes.
func (m *model) firstMiss() int {
	m.scopes = []*scope{m.clusterScope()}
	return slices.IndexFunc(m.scopes[0].failures, func(f failure) bool {
		idlest, _ := f.extremes()
		return idlest >= 0 && f.gap() > max(minTolerance, f.load(idlest)/10)
	})
}

func (m *model) newScope(partitions []*partition, base []int, weight int) *scope {
	s := &scope{make([]failure, m.eligible), make([][]int, len(m.ids))}
	for b := range s.shared {
		s.shared[b] = make([]int, len(m.ids))
	}
	led, factor, racks := make([][]*partition, len(m.ids)), 0, 0
	for _, p := range partitions {
		led[p.replicas[0]], factor = append(led[p.replicas[0]], p), max(factor, len(p.replicas))
		p.scopes = append(p.scopes, member{s, -1})
		s.share(p.replicas, 1)
	}
	for _, members := range m.members {
		racks += min(len(members), 1)
	}
	for failed := range s.failures {
		f := &s.failures[failed]
		*f = failure{
			base: base, inherits: make([]int, len(m.ids)), survivors: make([]bool, len(m.ids)),
			tolerance: max(minTolerance, len(partitions)/m.eligible/10), weight: weight,
			reorderable: slices.ContainsFunc(led[failed], m.reorderable),
		}
		for b := range m.eligible {
			f.survivors[b] = b != failed && (m.rack[b] != m.rack[failed] || racks < factor)
		}
		f.elect(led[failed])
		f.chooseFloor()
	}
	return s
}

func (s *scope) share(replicas []int, n int) {
	for _, a := range replicas {
		for _, b := range replicas {
			s.shared[a][b] += n
		}
	}
}

// elect sets the heirs of the failed broker's partitions in their newest scope.
func (f *failure) elect(led []*partition) {
	orphans, heirs := make([]failover.Orphan, 0, len(led)), make([]*int, 0, len(led))
	for _, p := range led {
		if candidates := slices.DeleteFunc(slices.Clone(p.replicas), func(b int) bool { return !f.survivors[b] }); len(candidates) > 0 {
			orphans, heirs = append(orphans, failover.Orphan{Candidates: candidates}), append(heirs, &p.scopes[len(p.scopes)-1].heir)
		}
	}
	failover.Spread(slices.Clone(f.base), orphans)
	for i, o := range orphans {
		*heirs[i] = o.Leader
		f.inherits[o.Leader]++
	}
}

func (f *failure) chooseFloor() {
	idlest, busiest := f.extremes()
	if idlest < 0 {
		return
	}
	// The cost is convex in the floor, so a binary search finds its minimum.
	low, high := f.load(idlest), f.load(busiest)-f.tolerance
	for low < high {
		f.floor = (low + high) / 2
		before := f.cost()
		if f.floor++; f.cost() < before {
			low = f.floor
		} else {
			high = f.floor - 1
		}
	}
	f.floor = (low + high) / 2 // If the loads fit, this leaves room on both sides.
}

// floorGain is how much chooseFloor would lower the cost.
func (f *failure) floorGain() int {
	before, best := f.cost(), *f
	if before == 0 {
		return 0
	}
	best.chooseFloor()
	return before - best.cost()
}

func (f *failure) load(survivor int) int { return f.base[survivor] + f.inherits[survivor] }

// extremes returns the survivors with the lowest and the highest load, or -1 if there are none.
func (f *failure) extremes() (idlest, busiest int) {
	idlest, busiest = -1, -1
	for b, survives := range f.survivors {
		if survives && (idlest < 0 || f.load(b) < f.load(idlest)) {
			idlest = b
		}
		if survives && (busiest < 0 || f.load(b) > f.load(busiest)) {
			busiest = b
		}
	}
	return idlest, busiest
}

func (f *failure) costOf(load int) int {
	distance := max(f.floor-load, load-f.floor-f.tolerance, 0)
	return f.weight * distance * distance
}

func (f *failure) cost() (sum int) {
	for b, survives := range f.survivors {
		if survives {
			sum += f.costOf(f.load(b))
		}
	}
	return sum
}

// gap is the largest difference between the loads of 2 survivors.
func (f *failure) gap() int {
	idlest, busiest := f.extremes()
	if idlest < 0 {
		return 0
	}
	return f.load(busiest) - f.load(idlest)
}

// changeOf is the change in cost if an heir inherits n more partitions.
func (f *failure) changeOf(heir, n int) int {
	if heir < 0 {
		return 0
	}
	return f.costOf(f.load(heir)+n) - f.costOf(f.load(heir))
}

// add gives an heir n more partitions, and returns the change in cost.
func (f *failure) add(heir, n int) int {
	change := f.changeOf(heir, n)
	if heir >= 0 {
		f.inherits[heir] += n
	}
	return change
}

// bestHeir returns the least loaded survivor among replicas, or -1.
func (f *failure) bestHeir(replicas []int) int {
	heir := -1
	for _, b := range replicas {
		if f.survivors[b] && (heir < 0 || f.load(b) < f.load(heir)) {
			heir = b
		}
	}
	return heir
}

// exceeds reports whether a failure exceeds a multiple of the tolerance. That does not depend on the order of the partitions.
func (s *scope) exceeds(times int) bool {
	return slices.ContainsFunc(s.failures, func(f failure) bool { return f.gap() > times*f.tolerance })
}

// uneven reports whether the failure of an eligible broker has a cost in any scope.
func (m *model) uneven(failed int) bool {
	return slices.ContainsFunc(m.scopes, func(s *scope) bool { return s.failures[failed].cost() > 0 })
}

// failoverCost is the sum of the costs of all failures.
func (m *model) failoverCost() (sum int) {
	for _, s := range m.scopes {
		for i := range s.failures {
			sum += s.failures[i].cost()
		}
	}
	return sum
}

// shiftChange is an upper bound on the change in cost if a follower moves. It is 0 for a preferred leader.
func (m *model) shiftChange(s shift) (change int) {
	p := s.partition
	position := slices.Index(p.replicas, s.from)
	if position == 0 || p.replicas[0] >= m.eligible {
		return 0
	}
	replicas := append(make([]int, 0, 8), p.replicas...)
	replicas[position] = s.to
	for _, member := range p.scopes {
		f := &member.failures[p.replicas[0]]
		estimate := f.add(member.heir, -1)
		heir := f.bestHeir(replicas)
		estimate += f.add(heir, 1)
		// Another floor can cost less. Finding it is slow, and matters only where there are few partitions to choose from.
		if f.weight == clusterWeight && f.tolerance == minTolerance && m.previewable() {
			estimate -= f.floorGain()
		} else if estimate > 0 && f.gap() <= f.tolerance {
			estimate = 0
		}
		f.add(heir, -1)
		f.add(member.heir, 1)
		change += estimate
	}
	return change
}

// change is the change in cost if another replica becomes the preferred leader, but the bases and floors stay.
func (h handover) change() (change int) {
	p := h.partition
	for _, member := range p.scopes {
		from, to := &member.failures[p.replicas[0]], &member.failures[h.to]
		change += from.changeOf(member.heir, -1) + to.changeOf(to.bestHeir(p.replicas), 1)
	}
	return change
}

// sharingChange is negative if a shift makes the replica sets of the partition's smallest scope more diverse: it is the
// change in half the sum of the squares of the numbers of partitions that each 2 brokers share.
func (s shift) sharingChange() (change int) {
	shared := s.partition.scopes[len(s.partition.scopes)-1].shared
	for _, b := range s.partition.replicas {
		if b != s.from {
			change += shared[s.to][b] + 1 - shared[s.from][b]
		}
	}
	return change
}

// edit runs a function that changes the replicas of a partition, and keeps the load and the scopes up to date.
func (m *model) edit(p *partition, change func()) {
	m.count(p, -1)
	change()
	for i := range p.scopes {
		if p.scopes[i].heir = -1; p.replicas[0] < m.eligible {
			p.scopes[i].heir = p.scopes[i].failures[p.replicas[0]].bestHeir(p.replicas)
		}
	}
	m.count(p, 1)
}

// save returns a function that undoes the later edits of a partition.
func (m *model) save(p *partition) (restore func()) {
	before := *p
	before.replicas, before.scopes = slices.Clone(p.replicas), slices.Clone(p.scopes)
	return func() {
		m.count(p, -1)
		*p = before
		m.count(p, 1)
	}
}
