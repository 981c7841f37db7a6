package simulator

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

// groupLedger is a group according to the committed log, decoded without the coordinator's code. The invariants compare it
// with what the clients were told:
//
//	CommitStays     an acknowledged offset is committed, and the current coordinator never returns an older one
//	FencedCommit    a stored offset comes from a member in its current generation or epoch, or in an earlier epoch since
//	                which it has held the partition; and the partition has not passed on
//	SingleOwner     no two processes consume a partition, unless the log has removed one of them from the group
//	GrantStays      a member receives an assignment only after its membership is committed
//	OneReply        every request receives exactly one reply
//	MemoryReturned  a closed shard holds no memory
//	GroupProgress   after healing, every group is stable, consumes all its partitions and commits
//	Reload          a shard that loads the log describes a stable group like the shard that wrote it
//
// As in Kafka, a deposed coordinator that has not learned of its successor can still repeat an old assignment or offset.
// Those responses are exempt, an assignment only until the successor accepts a heartbeat. It cannot store a commit.
type groupLedger struct {
	// generation and classic are those of the latest record of a classic group.
	generation int32
	classic    map[string]bool
	// epochs holds the members of a consumer group.
	epochs map[string]int32
	// held has the epoch since which each of those members has held each of its partitions.
	held map[string]map[groupPartition]int32
	// removals counts how often each member id was removed from the group.
	removals map[string]int
	// erased holds the members that tombstones have just deleted, and whether they were in a classic group. A migration
	// stores them again in the other format within the same batch.
	erased map[string]bool

	// missed is the latest generation, for the static members that did not join it in time.
	missed map[string]int32

	// offsets are committed, and promised were acknowledged or fetched.
	offsets, promised map[groupPartition]int64
	// lastOwner is the process that acquired each partition last.
	lastOwner map[groupPartition]*groupMember
}

func newGroupLedger() groupLedger {
	return groupLedger{
		classic: map[string]bool{}, epochs: map[string]int32{}, removals: map[string]int{}, erased: map[string]bool{},
		held: map[string]map[groupPartition]int32{}, missed: map[string]int32{},
		offsets: map[groupPartition]int64{}, promised: map[groupPartition]int64{}, lastOwner: map[groupPartition]*groupMember{},
	}
}

// The key types of __consumer_offsets that the ledger reads.
const (
	offsetKey            = 1
	classicGroupKey      = 2
	memberKey            = 5
	currentAssignmentKey = 8
)

// joinRecord encodes a record as one string. The coordinator writes no empty value, so that stands for a tombstone.
func joinRecord(r batch.Record) string {
	return string(slices.Concat(binary.BigEndian.AppendUint16(nil, uint16(len(r.Key))), r.Key, r.Value))
}

func splitRecord(joined string) (key, value []byte) {
	b := []byte(joined)
	end := 2 + int(binary.BigEndian.Uint16(b))
	return b[2:end], b[end:]
}

// committed applies the newly committed batches of a partition to the ledgers.
func (s *groupSim) committed(p *isrPartition) {
	for ; s.loaded[p.index] < len(p.check.truth); s.loaded[p.index]++ {
		s.applyRecord(splitRecord(p.check.truth[s.loaded[p.index]].value))
	}
	for _, app := range s.apps {
		for id := range app.ledger.erased {
			app.ledger.removals[id]++
		}
		clear(app.ledger.erased)
	}
}

func (s *groupSim) applyRecord(key, value []byte) {
	r := kbin.Reader{Src: key}
	kind, id := r.Int16(), r.String()
	i := slices.IndexFunc(s.apps, func(app *groupApp) bool { return app.id == id })
	if i < 0 {
		s.fail("Coordinator: a record has the key %x, which belongs to no group", key)
		return
	}
	app := s.apps[i]
	l := &app.ledger
	switch kind {
	case offsetKey:
		s.applyOffset(app, groupPartition{r.String(), r.Int32()}, value)
	case classicGroupKey:
		s.applyClassic(app, value)
	case memberKey:
		member := r.String()
		if len(value) == 0 {
			s.w.Trace("committed: %s has no member %s", id, member)
			delete(l.epochs, member)
			delete(l.held, member)
			l.erased[member] = false
		} else if _, known := l.epochs[member]; !known {
			l.epochs[member] = 0
			if l.erased[member] {
				s.tally.Upgrades++
				delete(l.erased, member)
			}
		}
	case currentAssignmentKey:
		if member, v := r.String(), (kbin.Reader{Src: value}); len(value) > 0 {
			v.Int16() // the version
			l.epochs[member] = v.Int32()
			l.held[member] = s.heldSince(&v, l.held[member], l.epochs[member])
			s.w.Trace("committed: %s has member %s in epoch %d", id, member, l.epochs[member])
		}
	}
}

// heldSince reads the rest of a current assignment, and dates the partitions that are not in previous to epoch.
func (s *groupSim) heldSince(v *kbin.Reader, previous map[groupPartition]int32, epoch int32) map[groupPartition]int32 {
	v.Int32() // the previous epoch
	v.Int8()  // the state
	held := map[groupPartition]int32{}
	for range 2 { // the assigned partitions, then those to revoke
		for range v.CompactArrayLen() {
			topic, _ := s.image.TopicByID(v.Uuid())
			for range v.CompactArrayLen() {
				p := groupPartition{topic.Name, v.Int32()}
				held[p] = cmp.Or(previous[p], epoch)
			}
			kmsg.SkipTags(v)
		}
	}
	return held
}

func (s *groupSim) applyClassic(app *groupApp, value []byte) {
	l := &app.ledger
	previous, generation := l.classic, l.generation
	l.classic, l.generation = map[string]bool{}, 0
	if len(value) == 0 {
		s.w.Trace("committed: %s is not a classic group", app.id)
		maps.Copy(l.erased, previous)
		return
	}
	var v kmsg.GroupMetadataValue
	if err := v.ReadFrom(value); err != nil {
		s.fail("Coordinator: the record of group %s is malformed: %v", app.id, err)
	}
	l.generation = v.Generation
	for _, m := range v.Members {
		l.classic[m.MemberID] = true
		if wasClassic, erased := l.erased[m.MemberID]; erased && !wasClassic {
			s.tally.Downgrades++
			delete(l.erased, m.MemberID)
		} else if m.InstanceID != nil && v.Generation != generation {
			l.removals[m.MemberID]++ // a static member that misses a rebalance keeps its place but not its partitions (KIP-345)
			l.missed[m.MemberID] = v.Generation
		}
	}
	for id := range previous {
		if !l.classic[id] {
			l.removals[id]++
		}
	}
	s.w.Trace("committed: %s has generation %d with %v", app.id, v.Generation, slices.Sorted(maps.Keys(l.classic)))
}

// joinedInTime restores the grant of a static member. A generation's record does not say who joined, so applyClassic
// counts every static member as having missed it until the same commit releases the JoinGroup responses.
func (l *groupLedger) joinedInTime(memberID string, generation int32) {
	if l.missed[memberID] == generation {
		l.removals[memberID]--
		delete(l.missed, memberID)
	}
}

// applyOffset checks the sender of an offset against the membership at that position of the log.
func (s *groupSim) applyOffset(app *groupApp, p groupPartition, value []byte) {
	l := &app.ledger
	var v kmsg.OffsetCommitValue
	if err := v.ReadFrom(value); err != nil || v.Offset < 0 || v.Offset >= int64(len(s.commits)) || s.commits[v.Offset].partition != p {
		s.fail("CommitStays: the offset of %v in group %s was deleted, or replaced with one that no client sent: %x", p, app.id, value)
		return
	}
	l.offsets[p] = v.Offset
	commit := s.commits[v.Offset]
	if commit.stored {
		return // a repeated batch
	}
	commit.stored = true
	if !l.current(commit.memberID, commit.generation, p) {
		s.fail("FencedCommit: group %s stored offset %d of %v from %s (%s) in generation %d; it has generation %d with %v, and epochs %v",
			app.id, v.Offset, p, commit.sender, commit.memberID, commit.generation, l.generation, l.classic, l.epochs)
	}
	if _, erased := l.erased[commit.successor.memberID]; l.honors(commit.successor) && !erased {
		s.fail("FencedCommit: group %s stored offset %d of %v from %s (%s) in generation %d after %s had taken the partition over",
			app.id, v.Offset, p, commit.sender, commit.memberID, commit.generation, commit.successor.memberID)
	}
}

// current reports whether a member may commit for a partition in a generation or epoch.
func (l *groupLedger) current(id string, generation int32, p groupPartition) bool {
	if generation < 0 {
		return len(l.classic)+len(l.epochs) == 0
	}
	if len(l.epochs) > 0 {
		since, holds := l.held[id][p]
		return l.epochs[id] == generation || holds && since <= generation && generation < l.epochs[id]
	}
	// A classic generation is stored only with its assignment, so the coordinator can be ahead of the log.
	return generation > l.generation || generation == l.generation && l.classic[id]
}

// offset returns the committed offset of a partition, or -1.
func (l *groupLedger) offset(p groupPartition) int64 {
	if offset, ok := l.offsets[p]; ok {
		return offset
	}
	return -1
}
