package simulator

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// abstract is the state of a partition with who has what epoch and how much of the log only compared: two states that
// differ in numbers alone are the same.
func (c *isrChecker) abstract() uint64 {
	s := c.s
	state := s.partition(c.p)
	if state == nil {
		return 0
	}
	set := func(ids []ident.NodeID) uint64 {
		bits := uint64(0)
		for _, id := range ids {
			bits |= 1 << id
		}
		return bits
	}
	h := mixed(mixed(uint64(c.p.index), uint64(state.Leader+1)), set(state.Replicas)|set(state.ISR)<<8|set(state.ELR)<<16|set(state.Adding)<<24|set(state.Removing)<<32)
	ends := []ident.Offset{ident.Offset(len(c.truth))}
	for _, n := range s.nodes {
		if r := n.replicas[c.p.index]; r != nil && r.leaving == nil {
			ends = append(ends, r.end())
		}
	}
	slices.Sort(ends)
	ends = slices.Compact(ends)
	rank := func(o ident.Offset) uint64 {
		i, _ := slices.BinarySearch(ends, o)
		return uint64(i)
	}
	h = mixed(h, rank(ident.Offset(len(c.truth))))
	for _, n := range s.nodes {
		r := n.replicas[c.p.index]
		if r == nil || r.leaving != nil {
			h = mixed(h, uint64(n.id))
			continue
		}
		core := r.part.Core()
		bits := uint64(n.id) | uint64(core.Role())<<4 | rank(r.end())<<8 | rank(core.HighWatermark())<<12
		if core.LeaderEpoch() == state.LeaderEpoch {
			bits |= 1 << 16
		}
		if core.Metadata().PartitionEpoch == state.PartitionEpoch {
			bits |= 1 << 17
		}
		if core.Pending() {
			bits |= 1<<18 | set(core.MaximalISR())<<24
		}
		if s.registered(n) {
			bits |= 1 << 19
		}
		h = mixed(h, bits)
	}
	return h
}
