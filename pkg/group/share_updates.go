package group

import (
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// The log has a share group's state in one partition as a snapshot (record.ShareState) and at most one later update
// (record.ShareUpdate). An update has all changes since the snapshot, so compaction needs to keep only the last one. An
// update that precedes its key's snapshot in the log is obsolete.
//
// Updates grow with each write. Once they have together cost as much as a snapshot, the next write is one. For a state of n
// ranges, a write that changes 1 range so stores √(2n) ranges on average.

// minUpdatedRanges is the size below which a snapshot costs little more than the key and batch header of an update.
const minUpdatedRanges = 16

type storedState struct {
	share.State
	atMillis int64
	// update has the changes since the snapshot, and is nil if there are none.
	update *share.State
	// spent counts the ranges of all updates since the snapshot, and 1 for each.
	spent   int
	archive share.Archive
}

func (s storedState) bytes() int64 {
	ranges := len(s.Ranges)
	if s.update != nil {
		ranges += 3 + len(s.update.Ranges) // its other fields take as much as 3 ranges
	}
	return shareStateOverhead + shareRangeBytes*int64(ranges) + shareRunBytes*int64(len(s.archive))
}

// followedBy decides how the successor of s is stored.
func (s storedState) followedBy(next share.State) storedState {
	snapshot := storedState{State: next}
	if len(next.Ranges) < minUpdatedRanges {
		return snapshot
	}
	update, ok := s.UpdateTo(next)
	if !ok {
		return snapshot
	}
	if s.update != nil {
		update = s.update.Apply(update)
	}
	spent := s.spent + 1 + len(update.Ranges)
	if spent > len(next.Ranges) {
		return snapshot
	}
	return storedState{State: next, update: &update, spent: spent}
}

// updateKey returns the key of a snapshot's update.
func updateKey(snapshot record.Key) record.Key {
	snapshot.Type = record.ShareUpdate
	return snapshot
}

// restoreShareState combines a snapshot with its update, if it has one. After an error, it returns a state that skips no
// record: the snapshot, or else one that starts at offset 0.
func restoreShareState(key record.Key, values map[record.Key]storedValue) (storedState, error) {
	snapshot, err := decodeShareState(values[key].bytes)
	stored := storedState{State: snapshot, atMillis: values[key].wallMillis}
	if err != nil {
		stored.State = share.State{LeaderEpoch: ident.UnknownEpoch}
		return stored, err
	}
	value, updated := values[updateKey(key)]
	if !updated {
		return stored, nil
	}
	update, err := decodeShareState(value.bytes)
	if err != nil || update.LeaderEpoch != snapshot.LeaderEpoch || update.Start < snapshot.Start {
		return stored, err
	}
	// What the updates have cost is unknown, so the next write is a snapshot.
	return storedState{State: snapshot.Apply(update), atMillis: value.wallMillis, update: &update, spent: share.MaxWindow}, nil
}
