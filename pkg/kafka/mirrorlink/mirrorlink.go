// Package mirrorlink defines the topic config that makes a topic the copy of one in another cluster.
//
// Only the operator changes a link. The controller raises the leader epoch of the topic's partitions in the same batch, so
// every leader epoch has exactly one link, and no append that was prepared under one link can happen under the next.
package mirrorlink

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ConfigName is not among Kafka's topic configs. Clients can neither see nor change it.
const ConfigName = "highwater.mirror"

const maxBytes = 1 << 10

// ErrGrowth rejects partitions that the source of a read-only topic does not have.
var ErrGrowth = errors.New("a Mirror copies the topic; add the partitions in its source")

// State specifies what the leaders of a topic do.
type State string

// In every state but Promoted, the topic rejects producers.
const (
	// Seeding copies, and skips the records that the source deletes first. It ends when every partition has caught up once.
	Seeding State = "Seeding"
	// Copying copies, and stops where it would have to skip or discard records.
	Copying State = "Copying"
	// Checking compares a topic that had records before it was linked with the source, and changes nothing.
	Checking State = "Checking"
	// Discarding removes the records that the source does not have, and appends none.
	Discarding State = "Discarding"
	// Finishing is Copying during a planned promotion.
	Finishing State = "Finishing"
	// Closing aborts the open transactions. It does not need the source.
	Closing State = "Closing"
	// Promoted is an ordinary topic. The link remains so that its Mirror does not take it over again.
	Promoted State = "Promoted"
)

// Copies reports whether leaders append the source's records.
func (s State) Copies() bool { return s == Seeding || s == Copying || s == Finishing }

// ReadOnly reports whether the topic rejects producers.
func (s State) ReadOnly() bool { return s != "" && s != Promoted }

// Link is the value of the config. The zero value means that a topic has none.
type Link struct {
	// Serial is 1 more than that of the previous link. The controller checks it, so a change based on stale metadata fails.
	Serial int64  `json:"serial"`
	Mirror string `json:"mirror"`
	State  State  `json:"state"`
	// SourceCluster and SourceTopic pin the source. They are zero if it reports no such id.
	SourceCluster string     `json:"sourceCluster,omitempty"`
	SourceTopic   ident.UUID `json:"sourceTopic,omitzero"`
	// Origin is the writable topic at the start of the chain, if the source is itself a copy.
	Origin ident.UUID `json:"origin,omitzero"`
	// Compaction is that of the source.
	Compaction Compaction `json:"compaction,omitzero"`
	// Retention is that of the source when the topic last took its configs.
	Retention Retention `json:"retention,omitzero"`
	// Recopy is set by a resync or a forced promotion of a topic with holes that no comparison finds. Discarding then
	// empties every partition.
	Recopy bool `json:"recopy,omitempty"`
	// SeededAtMs is when the last Seeding began, and TakenOverAtMs when Checking did, in ms since 1970.
	SeededAtMs    int64 `json:"seededAtMs,omitempty"`
	TakenOverAtMs int64 `json:"takenOverAtMs,omitempty"`
	// PromotedAtMs is when the topic became writable.
	PromotedAtMs int64 `json:"promotedAtMs,omitempty"`
	// Gaps has those that a partition has met. Its leader waits for the entry, so that no restart can lose the finding.
	Gaps Gaps `json:"gaps,omitempty"`
	// Truncated is set from when a partition finds that the source has lost records, until a resync has ended or all have caught up.
	Truncated bool `json:"truncated,omitempty"`
	// Resync is the last request to discard records that was used or has expired.
	Resync string `json:"resync,omitempty"`
	// Forced is set from Closing on, if the promotion did not wait for the source.
	Forced *Forced `json:"forced,omitempty"`
}

// Gaps is a set of the ways in which a copy that continues can differ from its source.
type Gaps uint8

// The members of Gaps.
const (
	// SkippedRecords were deleted in the source before they were copied.
	SkippedRecords Gaps = 1 << iota
	// MissedTombstones may have been compacted away before they were copied.
	MissedTombstones
	// MissedMarker means that the source's log lacks the marker of a transaction, whose producer has begun another since.
	MissedMarker
	// StoppedAtMarker means that a leader stopped because the source had removed the marker of an open transaction.
	// A later leader may continue, because the producer's next transaction hides that.
	StoppedAtMarker
)

// Forced records what a forced promotion may have lost.
type Forced struct {
	// MissingOffsets counts the offsets that the source was last known to have beyond the copy.
	MissingOffsets int64 `json:"missingOffsets"`
	// CompleteAtMs is a time up to which the copy has all records, in ms since 1970, or 0 if none is known.
	CompleteAtMs int64 `json:"completeAtMs,omitempty"`
	// MidResync is set if the promotion interrupted Discarding. A replica that was emptied or partly refilled may then lead.
	MidResync bool `json:"midResync,omitempty"`
	// Heads has the first MaxHeads partitions that started later than their source, and MoreHeads counts the others.
	Heads     []Head `json:"heads,omitempty"`
	MoreHeads int    `json:"moreHeads,omitempty"`
}

// MaxHeads keeps a link within its size limit.
const MaxHeads = 2

// Head has the source's offsets before the start of a partition's copy, which is To.
type Head struct {
	Partition int32        `json:"p"`
	From      ident.Offset `json:"from"`
	To        ident.Offset `json:"to"`
}

// ReadOnly reports whether the topic rejects producers.
func (l Link) ReadOnly() bool { return l.State.ReadOnly() }

// String returns the config's value.
func (l Link) String() string {
	text, _ := json.Marshal(l) // Its fields always encode.
	return string(text)
}

// Parse validates a value of the config.
func Parse(value string) (l Link, err error) {
	if len(value) > maxBytes {
		return Link{}, fmt.Errorf("%s exceeds %d bytes", ConfigName, maxBytes)
	}
	if err := json.Unmarshal([]byte(value), &l); err != nil {
		return Link{}, fmt.Errorf("%s is malformed: %w", ConfigName, err)
	}
	if l.Mirror == "" || !slices.Contains([]State{Seeding, Copying, Checking, Discarding, Finishing, Closing, Promoted}, l.State) {
		return Link{}, errors.New(ConfigName + " needs a Mirror and a known state")
	}
	return l, nil
}

// Of returns a topic's link. One that this release cannot read keeps the topic read-only, and belongs to no Mirror.
func Of(image *metadata.Image, topic string) Link {
	value, set := image.Config(metadata.ResourceTopic, topic).Get(ConfigName)
	if !set {
		return Link{}
	}
	l, err := Parse(value)
	if err != nil {
		return Link{State: Copying}
	}
	return l
}

const staleText = ConfigName + " has changed"

// IsStale reports whether the controller's message is that of CheckChange for a link that was based on an earlier one.
func IsStale(message string) bool { return strings.HasPrefix(message, staleText) }

// CheckChange returns an error unless a value may follow a topic's current link.
func CheckChange(current Link, value string) error {
	next, err := Parse(value)
	if err == nil && next.Serial != current.Serial+1 {
		err = fmt.Errorf("%s: its serial is %d, so the next cannot be %d", staleText, current.Serial, next.Serial)
	}
	return err
}
