package logposition

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// MaxEpochs limits Position.Epochs.
const MaxEpochs = 8

// Position describes the end of a replica's log. The zero value is a log that was never written.
type Position struct {
	// End is the offset after the last readable record.
	End ident.Offset
	// Corrupt is the number of offsets below End whose records are unreadable.
	Corrupt int64
	// Epochs has the last leader epochs that contain records, oldest first.
	Epochs []epoch.Entry
}

// New returns the position of a log. It omits an epoch in which nothing was written, because that would rank a short
// log above a longer one only for having led.
func New(end ident.Offset, corrupt int64, epochs []epoch.Entry) Position {
	n := len(epochs)
	for n > 0 && epochs[n-1].Start >= end {
		n--
	}
	return Position{End: end, Corrupt: corrupt, Epochs: slices.Clone(epochs[max(0, n-MaxEpochs):n])}
}

// LastEpoch returns the leader epoch of the last record, or ident.UnknownEpoch if the log has no records.
func (p Position) LastEpoch() ident.Epoch {
	if len(p.Epochs) == 0 {
		return ident.UnknownEpoch
	}
	return p.Epochs[len(p.Epochs)-1].Epoch
}

// CommonEnd returns the offset to which p would be truncated if it followed leader. The result can be too high if the
// logs diverge before the epochs that the positions list.
func (p Position) CommonEnd(leader Position) ident.Offset {
	for len(p.Epochs) > 0 && len(leader.Epochs) > 0 && p.LastEpoch() != leader.LastEpoch() {
		if p.LastEpoch() > leader.LastEpoch() {
			p = p.withoutLastEpoch()
		} else {
			leader = leader.withoutLastEpoch()
		}
	}
	return min(p.End, leader.End)
}

func (p Position) withoutLastEpoch() Position {
	last := len(p.Epochs) - 1
	return Position{End: p.Epochs[last].Start, Epochs: p.Epochs[:last]}
}

func (p Position) intactEnd() ident.Offset { return p.End - ident.Offset(p.Corrupt) }

// Candidate is a replica that an unclean election could make leader.
type Candidate struct {
	ID ident.NodeID
	// Known is false if the replica has not reported its position, which is then the zero value.
	Known bool
	Position
}

// Rank sorts candidates from best to worst: by last leader epoch, then by log end offset (KIP-966). Corrupt offsets only
// break a tie: a leader copies those from the other replicas, whereas they truncate whatever lies beyond its end.
// A replica of unknown position ranks below every log that was ever written, and above an empty one. Equal candidates
// keep their order.
func Rank(candidates []Candidate) {
	// A log whose records have all been deleted has no epoch, but is ahead of the logs that end below its start.
	epochs := make(map[ident.NodeID]ident.Epoch, len(candidates))
	for _, c := range candidates {
		e := c.LastEpoch()
		for _, other := range candidates {
			if len(c.Epochs) == 0 && other.End < c.intactEnd() {
				e = max(e, other.LastEpoch())
			}
		}
		epochs[c.ID] = e
	}
	slices.SortStableFunc(candidates, func(a, b Candidate) int {
		return cmp.Or(
			cmp.Compare(epochs[b.ID], epochs[a.ID]),
			cmp.Compare(b.End, a.End),
			cmp.Compare(a.Corrupt, b.Corrupt),
			falseFirst(a.Known, b.Known),
		)
	})
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
