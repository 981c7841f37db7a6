package raft

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// ReplicaKey identifies a replica by its node id and the id of its metadata directory (KIP-853). A node that returns with
// an empty disk has lost its votes and records, and its new directory id keeps it from counting as the same voter.
type ReplicaKey struct {
	ID ident.NodeID
	// DirectoryID is zero if it is unknown.
	DirectoryID ident.UUID
}

// NoReplica is the key of no replica.
var NoReplica = ReplicaKey{ID: ident.NoNode}

// String formats the key for logs.
func (k ReplicaKey) String() string {
	if k.DirectoryID.IsZero() {
		return fmt.Sprintf("%d", k.ID)
	}
	return fmt.Sprintf("%d@%s", k.ID, k.DirectoryID)
}

// Compare orders keys by id, then directory id.
func (k ReplicaKey) Compare(o ReplicaKey) int {
	if k.ID != o.ID {
		return int(k.ID) - int(o.ID)
	}
	return k.DirectoryID.Compare(o.DirectoryID)
}

// matches reports whether a key from a message names a replica. Older versions of the messages have no directory id.
func (k ReplicaKey) matches(replica ReplicaKey) bool {
	return k.ID == replica.ID && (k.DirectoryID.IsZero() || k.DirectoryID == replica.DirectoryID)
}

// addresses reports whether a request with this recipient is for a replica. Version 0 of the requests names no recipient.
func (k ReplicaKey) addresses(replica ReplicaKey) bool { return k.ID < 0 || k.matches(replica) }

// Endpoint is an address at which a node listens.
type Endpoint struct {
	// Name is the listener's name. It is empty if Kafka's message has none.
	Name string
	Host string
	Port uint16
}

// Voter is one member of the voter set.
type Voter struct {
	Key       ReplicaKey
	Endpoints []Endpoint
}

// VoterSet has the voters in the order of their ids. It is immutable.
type VoterSet []Voter

// NewVoterSet sorts the voters. It rejects negative and duplicate ids.
func NewVoterSet(voters ...Voter) (VoterSet, error) {
	s := slices.Clone(voters)
	slices.SortFunc(s, func(a, b Voter) int { return a.Key.Compare(b.Key) })
	for i := range s {
		if s[i].Key.ID < 0 {
			return nil, fmt.Errorf("voter id %d: must not be negative", s[i].Key.ID)
		}
		if i > 0 && s[i].Key.ID == s[i-1].Key.ID {
			return nil, fmt.Errorf("duplicate voter id %d", s[i].Key.ID)
		}
	}
	return s, nil
}

// Find returns the voter with a node id.
func (s VoterSet) Find(id ident.NodeID) (Voter, bool) {
	i, ok := slices.BinarySearchFunc(s, id, func(v Voter, id ident.NodeID) int { return int(v.Key.ID) - int(id) })
	if !ok {
		return Voter{}, false
	}
	return s[i], true
}

// Has reports whether a replica is a voter. Both its node id and its directory id must match.
func (s VoterSet) Has(k ReplicaKey) bool {
	v, ok := s.Find(k.ID)
	return ok && v.Key == k
}

// Majority returns the smallest number of voters that is more than half.
func (s VoterSet) Majority() int { return len(s)/2 + 1 }

// Keys returns the voters' keys in the order of their ids.
func (s VoterSet) Keys() []ReplicaKey {
	keys := make([]ReplicaKey, len(s))
	for i, v := range s {
		keys[i] = v.Key
	}
	return keys
}

// without returns a copy that lacks one voter.
func (s VoterSet) without(k ReplicaKey) VoterSet {
	return slices.DeleteFunc(slices.Clone(s), func(v Voter) bool { return v.Key == k })
}

// BootstrapOffset is the offset of a voter set that comes from the bootstrap checkpoint (0-0) instead of the log.
const BootstrapOffset ident.Offset = -1

// VotersAt is a voter set with the offset of its control record, or BootstrapOffset.
type VotersAt struct {
	Offset ident.Offset
	Voters VoterSet
}

// voterHistory has the voter sets of the log in offset order, after the bootstrap set or the snapshot's. The latest set is
// in effect even before it is committed (KIP-853), so a truncation must be able to restore the previous one. Its methods
// return a new history and leave the receiver unchanged.
type voterHistory []VotersAt

func (h voterHistory) latest() VotersAt {
	if len(h) == 0 {
		return VotersAt{Offset: BootstrapOffset}
	}
	return h[len(h)-1]
}

func (h voterHistory) current() VoterSet { return h.latest().Voters }

// inLog reports whether a leader has written a voter set to the log.
func (h voterHistory) inLog() bool { return h.latest().Offset != BootstrapOffset }

// committed reports whether the current set is committed.
func (h voterHistory) committed(highWatermark ident.Offset) bool {
	return h.latest().Offset < highWatermark
}

// below returns the set that is in effect for a log that ends at the given offset.
func (h voterHistory) below(end ident.Offset) VotersAt { return h.truncate(end).latest() }

func (h voterHistory) add(v VotersAt) voterHistory {
	return append(slices.Clip(h.truncate(v.Offset)), v)
}

// truncate drops the sets at and above an offset. It keeps the bootstrap set.
func (h voterHistory) truncate(to ident.Offset) voterHistory {
	for h.inLog() && h.latest().Offset >= to {
		h = h[:len(h)-1]
	}
	return h
}

// afterSnapshot returns the history after an install: the snapshot's set, and the sets in the records that remain.
func (h voterHistory) afterSnapshot(s SnapshotID, voters VoterSet, logEnd ident.Offset) voterHistory {
	after := voterHistory{{Offset: s.End - 1, Voters: voters}}
	if len(voters) == 0 { // The snapshot is from kraft.version 0, which does not store the voters.
		after = voterHistory{h.below(s.End)}
	}
	for _, v := range h {
		if v.Offset >= s.End && v.Offset < logEnd {
			after = append(after, v)
		}
	}
	return after
}
