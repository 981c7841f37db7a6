package share

import (
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Status is the stage of a record's delivery. The values are Kafka's.
type Status int8

// The stages of a delivery.
const (
	Available Status = iota
	// acquired is never stored.
	acquired
	// Finished covers Kafka's Acknowledged and Archived, which no client can tell apart.
	Finished
	// Archiving records wait for their dead letters. Without a dead-letter topic, they wait for the next write.
	Archiving
)

// Range is a run of offsets with the same status and number of deliveries.
type Range struct {
	First, Last ident.Offset
	Status      Status
	Deliveries  int16
}

// State is what survives of a Partition. An offset from Start on that is in no range has not been delivered.
type State struct {
	// Version rises by 1 with each write, and wraps. A reset chooses it at random.
	Version int32
	// LeaderEpoch is that of the last writer, whose log the offsets refer to. It is unknown after a reset.
	LeaderEpoch ident.Epoch
	// Start is unknown until a leader has resolved Config.Reset.
	Start  ident.Offset
	Ranges []Range
}

// Validate checks a state from the network or the log, so that its window is bounded.
func (s State) Validate() error {
	if s.Start < ident.UnknownOffset || s.Start < 0 && len(s.Ranges) > 0 {
		return fmt.Errorf("invalid start offset %d", s.Start)
	}
	previous := s.Start - 1
	for _, r := range s.Ranges {
		switch {
		case r.First <= previous || r.Last < r.First || r.Last-s.Start >= MaxWindow:
			return fmt.Errorf("offsets %d to %d are out of order or outside the window", r.First, r.Last)
		case r.Status != Available && r.Status != Finished && r.Status != Archiving:
			return fmt.Errorf("invalid status %d", r.Status)
		case r.Deliveries < 0 || r.Deliveries > MaxDeliveries:
			return fmt.Errorf("invalid delivery count %d", r.Deliveries)
		}
		previous = r.Last
	}
	return nil
}

// End returns the offset after the last one that has been delivered or finished.
func (s State) End() ident.Offset { return s.Start + ident.Offset(s.extent(s.Start)) }

// ErrFenced rejects a write that does not continue the stored state. The writer must discard its Partition.
var ErrFenced = errors.New("the state was reset, or written by another leader")

// Admit decides a write. It returns false without an error for the repetition of the write that stored s.
//
// current is the partition's leader epoch, as far as the coordinator knows. A deposed leader is fenced even before its
// successor has written: it would count the locks that its members abandon as failed deliveries, and after a reset it
// would lower the start offset to the end of its own log.
func (s State) Admit(next State, current ident.Epoch) (store bool, err error) {
	switch {
	case next.Version == s.Version+1 && next.LeaderEpoch >= max(s.LeaderEpoch, current):
		return true, nil
	case next.Version == s.Version && next.LeaderEpoch == s.LeaderEpoch && next.Start == s.Start &&
		slices.Equal(next.Ranges, s.Ranges):
		return false, nil
	}
	return false, ErrFenced
}

// Progress returns the start offset plus the number of offsets above it that are finished or below the log start. The lag
// is the log's end minus that.
func (s State) Progress(logStart ident.Offset) ident.Offset {
	from := max(s.Start, logStart)
	progress := from
	for _, r := range s.Ranges {
		if r.Status == Finished && r.Last >= from {
			progress += r.Last - max(r.First, from) + 1
		}
	}
	return progress
}

// Unfinished counts the offsets from logStart up to end that are not finished.
func (s State) Unfinished(logStart, end ident.Offset) int64 {
	return max(int64(end-s.TruncatedTo(end).Progress(logStart)), 0)
}

// TruncatedTo forgets the offsets from end on. After an unclean election or a restore, they belong to other records.
func (s State) TruncatedTo(end ident.Offset) State {
	s.Start = min(s.Start, end)
	s.Ranges = slices.DeleteFunc(slices.Clone(s.Ranges), func(r Range) bool { return r.First >= end })
	if n := len(s.Ranges); n > 0 {
		s.Ranges[n-1].Last = min(s.Ranges[n-1].Last, end-1)
	}
	return s
}
