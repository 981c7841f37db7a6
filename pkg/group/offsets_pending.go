package group

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Of the offsets for a partition that are outside of a transaction or in a committed one, the latest in the log counts,
// whatever the order of the markers. That is also the record that compaction keeps.

type partitionName struct {
	topic     string
	partition int32
}

// pendingKey locates a pending offset from its producer.
type pendingKey struct {
	group *group
	name  partitionName
}

// pendingOffset is an offset in an open transaction.
type pendingOffset struct {
	producer *txnProducer
	value    committedOffset
	// superseded is set once a later record has taken effect.
	superseded bool
}

func pendingBytes(o committedOffset) int64 { return pendingOverhead + o.bytes() }

// addPending replaces any offset that the producer's transaction has for the partition.
func (g *group) addPending(p *txnProducer, name partitionName, o committedOffset) {
	g.resolvePending(p, name, false)
	if g.pending == nil {
		g.pending = map[partitionName][]pendingOffset{}
	}
	p.open()
	g.pending[name] = append(g.pending[name], pendingOffset{producer: p, value: o})
	p.pending[pendingKey{g, name}] = struct{}{}
	g.usage.offsets += pendingBytes(o)
	p.all.pendingBytes += pendingBytes(o)
}

func (p *txnProducer) open() {
	if p.pending == nil {
		p.pending = map[pendingKey]struct{}{}
	}
}

// resolvePending removes a producer's pending offset, if it has one, and makes it take effect if commit is set.
func (g *group) resolvePending(p *txnProducer, name partitionName, commit bool) {
	list := g.pending[name]
	i := slices.IndexFunc(list, func(o pendingOffset) bool { return o.producer == p })
	if i < 0 {
		return
	}
	if commit && !list[i].superseded {
		supersede(list[:i])
		g.putOffset(name.topic, name.partition, list[i].value)
	}
	g.usage.offsets -= pendingBytes(list[i].value)
	p.all.pendingBytes -= pendingBytes(list[i].value)
	delete(p.pending, pendingKey{g, name})
	if g.pending[name] = slices.Delete(list, i, i+1); len(list) == 1 {
		delete(g.pending, name)
	}
}

func supersede(earlier []pendingOffset) {
	for i := range earlier {
		earlier[i].superseded = true
	}
}

// dropPending removes all pending offsets of a partition, and reports whether there were any.
func (g *group) dropPending(name partitionName) (dropped bool) {
	for ; len(g.pending[name]) > 0; dropped = true {
		g.resolvePending(g.pending[name][0].producer, name, false)
	}
	return dropped
}

// deletePending deletes the partitions with a pending offset that matches.
func (s *Shard) deletePending(g *group, match func(topic string, o committedOffset) bool) {
	var names []partitionName
	for name, list := range g.pending {
		if slices.ContainsFunc(list, func(o pendingOffset) bool { return match(name.topic, o.value) }) {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b partitionName) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
	})
	for _, name := range names {
		s.eraseOffset(g, name.topic, name.partition)
		s.journal.Seal(s.now.Monotonic)
	}
}

// pendingAllowance is how many bytes of pending offsets a shard admits even without free memory, if they only replace offsets.
// After a failover has overdrawn the memory, transactional consumers can thus continue like all others.
const pendingAllowance = 256 << 10

// admitPending is admitCommits for offsets that take memory besides the committed ones until their transaction ends.
func (s *Shard) admitPending(id string, commits []commit) *kerr.Error {
	g := s.groups[id]
	growth, adds := g.growthBy(commits)
	replaces := !adds && growth <= 0
	for _, c := range commits {
		growth += pendingBytes(c.value)
	}
	switch allowed := replaces && s.producers.pendingBytes+growth <= pendingAllowance; {
	case !s.withinCommitLimit(id, commits):
		return kerr.InvalidCommitOffsetSize
	case s.busy(), !allowed && !s.fits(id, offsetsShare(g, growth, adds), growth):
		return kerr.CoordinatorNotAvailable // Retriable, because other transactions free their memory when they end.
	}
	return nil
}
