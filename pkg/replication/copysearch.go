package replication

import (
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Bucket stands for the bucket among the sources of a copy.
const Bucket ident.NodeID = -2

// AcceptedLoss is the source of the empty batches that replace lost offsets, once an administrator has accepted their loss.
const AcceptedLoss ident.NodeID = -3

// NoMoreOffsets is where a source resumes that has no later record either.
const NoMoreOffsets ident.Offset = math.MaxInt64

// Range is the offsets from From up to, but not including, To.
type Range struct{ From, To ident.Offset }

// CopySearch looks for an intact copy of corrupt offsets, the lowest first. It queries each source in turn. If none has
// an offset, it continues at the lowest one at which a source resumes, so it finds every offset that any source has.
//
// For example, a replica lacks 0 to 99. Broker 2 lacks 0 to 19, and broker 3 lacks 0 to 9. The search finds that 0 to 9
// are lost, and then gets a copy from 10 on from broker 3.
//
// The caller queries the source of Next. It ends the search at the first copy that it can use, and otherwise calls Lacks,
// Unusable or Silent.
type CopySearch struct {
	ranges  []Range // still to be searched
	sources []ident.NodeID
	// The first queried sources lack ranges[0].From, and none of them has an offset below resume.
	queried int
	resume  ident.Offset
	// unusable is set if one of them does have that offset, in a copy that does not fit.
	unusable bool

	missing []Range
	silent  bool
}

// NewCopySearch starts a search for ranges in offset order. It takes over both slices.
func NewCopySearch(ranges []Range, sources []ident.NodeID) *CopySearch {
	s := &CopySearch{ranges: ranges, sources: sources, resume: NoMoreOffsets}
	s.skipMissing()
	return s
}

// Next returns the source to query and the offset to request. It returns false at the end of the search.
func (s *CopySearch) Next() (source ident.NodeID, from ident.Offset, ok bool) {
	if len(s.ranges) == 0 {
		return ident.NoNode, 0, false
	}
	return s.sources[s.queried], s.ranges[0].From, true
}

// Lacks records that the source has no usable record from the requested offset up to another.
func (s *CopySearch) Lacks(below ident.Offset) {
	s.resume = min(s.resume, max(below, s.ranges[0].From+1))
	s.queried++
	s.skipMissing()
}

// Unusable records that the source has the requested offset, but that its copy does not fit into the log. The offset is
// then not lost, and the source can still have a usable copy of a later range.
func (s *CopySearch) Unusable() {
	s.unusable = true
	s.Lacks(NoMoreOffsets)
}

// Silent records that it is unknown what the source has. The search does not query it again.
func (s *CopySearch) Silent() {
	s.silent = true
	s.sources = slices.Delete(s.sources, s.queried, s.queried+1)
	s.skipMissing()
}

// skipMissing passes the offsets of which no source has a usable copy.
func (s *CopySearch) skipMissing() {
	for len(s.ranges) > 0 && s.queried == len(s.sources) {
		current := &s.ranges[0]
		missing := Range{current.From, min(s.resume, current.To)}
		switch n := len(s.missing); {
		case s.unusable:
		case n > 0 && s.missing[n-1].To == missing.From:
			s.missing[n-1].To = missing.To
		default:
			s.missing = append(s.missing, missing)
		}
		current.From = missing.To
		if current.From == current.To {
			s.ranges = s.ranges[1:]
		}
		s.queried = 0
		s.resume = NoMoreOffsets
		s.unusable = false
	}
}

// Lost returns the offsets that no source has, at the end of a search. known is false if a source was silent, because
// absence proves nothing.
func (s *CopySearch) Lost() (lost []Range, known bool) { return s.missing, !s.silent }

// CopySources returns the other replicas in the order in which to query them: the leader, the ISR, and the rest.
func (r *Replica) CopySources() []ident.NodeID {
	var sources []ident.NodeID
	for _, id := range slices.Concat([]ident.NodeID{r.partition.Leader}, r.partition.ISR, r.partition.Replicas) {
		if id != r.cfg.Self && id != ident.NoNode && !slices.Contains(sources, id) {
			sources = append(sources, id)
		}
	}
	return sources
}

// MatchesLeader reports whether this replica follows a leader that has found no divergence in this leader epoch. The
// leader then has every record of this log (invariant LogMatching).
func (r *Replica) MatchesLeader() bool { return r.role == Follower && r.follower.verified }
