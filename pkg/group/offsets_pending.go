package group

import "slices"

// Of the offsets for a partition that are outside of a transaction or in a committed one, the latest in the log counts,
// whatever the order of the markers. That is also the record that compaction keeps.

type partitionName struct {
	topic     string
	partition int32
}

// pendingKey locates a pending offset from its producer.
type pendingKey struct {
	table *offsetTable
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
func (t *offsetTable) addPending(p *txnProducer, name partitionName, o committedOffset) {
	t.resolvePending(p, name, false)
	if t.pending == nil {
		t.pending = map[partitionName][]pendingOffset{}
	}
	p.open()
	t.pending[name] = append(t.pending[name], pendingOffset{producer: p, value: o})
	p.pending[pendingKey{t, name}] = struct{}{}
	t.bytes += pendingBytes(o)
	p.all.pendingBytes += pendingBytes(o)
}

func (p *txnProducer) open() {
	if p.pending == nil {
		p.pending = map[pendingKey]struct{}{}
	}
}

// resolvePending removes a producer's pending offset, if it has one, and makes it take effect if commit is set.
func (t *offsetTable) resolvePending(p *txnProducer, name partitionName, commit bool) {
	list := t.pending[name]
	i := slices.IndexFunc(list, func(o pendingOffset) bool { return o.producer == p })
	if i < 0 {
		return
	}
	if commit && !list[i].superseded {
		supersede(list[:i])
		t.putOffset(name.topic, name.partition, list[i].value)
	}
	t.bytes -= pendingBytes(list[i].value)
	p.all.pendingBytes -= pendingBytes(list[i].value)
	delete(p.pending, pendingKey{t, name})
	t.pending[name] = slices.Delete(list, i, i+1)
	if len(list) == 1 {
		delete(t.pending, name)
	}
}

func supersede(earlier []pendingOffset) {
	for i := range earlier {
		earlier[i].superseded = true
	}
}

// dropPending removes all pending offsets of a partition, and reports whether there were any.
func (t *offsetTable) dropPending(name partitionName) (dropped bool) {
	for ; len(t.pending[name]) > 0; dropped = true {
		t.resolvePending(t.pending[name][0].producer, name, false)
	}
	return dropped
}
