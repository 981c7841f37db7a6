package deletedtopic

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// NotesResourceName is the resource of type metadata.ResourceBroker that has what happened since the deletions.
const NotesResourceName = "highwater.deleted.notes"

// The kinds of notes. The key of the first 2 continues with the topic id, the offset of its deletion, and a broker or
// producer id.
const (
	holdingKind    = "holding"
	outcomeKind    = "outcome"
	undoKind       = "undo"
	uncleanKind    = "unclean"
	incompleteKind = "incomplete"
)

// The states of a replica in a Holding.
const (
	// Intact has every record that the replica has ever acknowledged.
	Intact = 'i'
	// Corrupt was intact when it was kept, and has lost segments or parts of them since. It knows which offsets it should
	// have, so it repairs them like any corrupt replica. Release 0.5.0 treats it as Absent.
	Corrupt = 'c'
	// Suspect may lack records without knowing: it had corrupt records, its host crashed before it was flushed, or its
	// note is lost.
	Suspect = 's'
	Absent  = '-'
)

const (
	// MaxOpen limits Holding.Open.
	MaxOpen = 500
	// UnlistedProducer stands for the producers beyond MaxOpen. It never gets an outcome.
	UnlistedProducer = -1
)

// Holding is what one broker has of a deleted topic.
type Holding struct {
	// Replicas has the state of each of the broker's replicas, in the order of their partitions.
	Replicas string `json:"replicas"`
	Bytes    int64  `json:"bytes,omitempty"`
	// Open has the ids of the producers whose transactions are open in a replica.
	Open []int64 `json:"open,omitempty"`
	// OfferedIn is the broker's epoch while it drops none of the replicas, and otherwise 0.
	OfferedIn int64 `json:"offeredIn,omitempty"`
}

// Equal compares all fields.
func (h Holding) Equal(o Holding) bool {
	return h.Replicas == o.Replicas && h.Bytes == o.Bytes && h.OfferedIn == o.OfferedIn && slices.Equal(h.Open, o.Open)
}

// Holding returns a broker's last report.
func (t Topic) Holding(image *metadata.Image, broker ident.NodeID) (Holding, bool) {
	value, _ := Notes(image).Get(noteKey(holdingKind, t.ID, t.Offset, int64(broker)))
	return decode[Holding](value)
}

// Note is a report to the controller.
type Note = kmsg.IncrementalAlterConfigsRequestResourceConfig

// HoldingNote reports what a broker has.
func (t Topic) HoldingNote(broker ident.NodeID, h Holding) Note {
	return Note{Name: noteKey(holdingKind, t.ID, t.Offset, int64(broker)), Value: encode(h)}
}

// OutcomeNote reports how a producer's first transaction after the deletion has ended.
func (t Topic) OutcomeNote(producerID int64, commit bool) Note {
	return Note{Name: noteKey(outcomeKind, t.ID, t.Offset, producerID), Value: new(strconv.FormatBool(commit))}
}

// AwaitsOutcome reports whether a replica may have an open transaction of a producer, whose outcome is not recorded.
func (t Topic) AwaitsOutcome(image *metadata.Image, producerID int64) bool {
	if _, known := outcome(image, t.ID, t.Offset, producerID); known {
		return false
	}
	return slices.ContainsFunc(t.Brokers, func(id ident.NodeID) bool {
		_, registered := image.Broker(id)
		h, reported := t.Holding(image, id)
		return registered && !reported || slices.Contains(h.Open, producerID) || slices.Contains(h.Open, UnlistedProducer)
	})
}

func outcome(image *metadata.Image, id ident.UUID, deletion ident.Offset, producerID int64) (commit, known bool) {
	value, known := Notes(image).Get(noteKey(outcomeKind, id, deletion, producerID))
	return value == "true", known
}

// Request returns the request that stores notes. Only the controller listener accepts it.
func Request(notes ...Note) *kmsg.IncrementalAlterConfigsRequest {
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: NotesResourceName, Configs: notes,
	}}}
}

// NoteRecords returns the records that apply a request. It skips the notes of topics that are no longer kept, and any
// outcome but a producer's first, because only that transaction can be open in the replicas.
func NoteRecords(image *metadata.Image, r *kmsg.IncrementalAlterConfigsRequestResource) (records []metadata.Record) {
	for _, note := range r.Configs {
		kind, id, _ := parseNoteKey(note.Name)
		stored, exists := Notes(image).Get(note.Name)
		switch {
		case note.Value == nil || !Has(image, id):
		case kind == holdingKind && stored != *note.Value, kind == outcomeKind && !exists:
			records = append(records, record(NotesResourceName, note.Name, note.Value))
		}
	}
	return records
}

// UncleanRecord notes that a broker has registered after it may have lost unflushed records.
func UncleanRecord(broker ident.NodeID, brokerEpoch int64) *metadata.ConfigRecord {
	return record(NotesResourceName, uncleanKey(broker), new(strconv.FormatInt(brokerEpoch, 10)))
}

// CrashedSince reports whether a broker may have lost unflushed records after the deletion. A broker epoch is an offset
// of the metadata log.
func (t Topic) CrashedSince(image *metadata.Image, broker ident.NodeID) bool {
	value, _ := Notes(image).Get(uncleanKey(broker))
	brokerEpoch, _ := strconv.ParseInt(value, 10, 64)
	return ident.Offset(brokerEpoch) > t.Offset
}

// Undo describes the undone deletion of a topic that exists.
type Undo struct {
	// Requester is the UID of the Topic object.
	Requester string `json:"requester"`
	// Name, Offset and DeletedAtMs are those of the deleted Topic.
	Name        string       `json:"name"`
	Offset      ident.Offset `json:"offset"`
	DeletedAtMs int64        `json:"deletedAtMs"`
	AtMs        int64        `json:"atMs"`
	// FirstEpoch is the leader epoch at which the partitions continue.
	FirstEpoch ident.Epoch `json:"firstEpoch"`
	// Losses name what may be missing.
	Losses []string `json:"losses,omitempty"`
}

// UndoOf returns the last undo of a topic.
func UndoOf(image *metadata.Image, id ident.UUID) (Undo, bool) {
	if Notes(image).Len() == 0 {
		return Undo{}, false
	}
	value, _ := Notes(image).Get(undoKind + "." + id.String())
	return decode[Undo](value)
}

// Record returns the record that stores the undo.
func (u Undo) Record(id ident.UUID) *metadata.ConfigRecord {
	return record(NotesResourceName, undoKind+"."+id.String(), encode(u))
}

// Committed reports whether a transaction that was open at the deletion has committed.
func (u Undo) Committed(image *metadata.Image, id ident.UUID, producerID int64) bool {
	commit, _ := outcome(image, id, u.Offset, producerID)
	return commit
}

// IncompleteRecord notes that an undo has recreated partitions without an in-sync replica. They are Recovering, and
// their leaders take what they lack from the backup before they serve.
func IncompleteRecord(id ident.UUID) *metadata.ConfigRecord {
	return record(NotesResourceName, incompleteKind+"."+id.String(), new("true"))
}

// Incomplete reports whether a topic has an IncompleteRecord. It is removed once no partition is Recovering.
func Incomplete(image *metadata.Image, topic string) bool {
	t, exists := image.Topic(topic)
	if !exists || Notes(image).Len() == 0 {
		return false
	}
	_, noted := Notes(image).Get(incompleteKind + "." + t.ID.String())
	return noted
}

func isRecovering(topic *metadata.Topic) bool {
	for _, p := range topic.Partitions() {
		if p.RecoveryState == metadata.Recovering {
			return true
		}
	}
	return false
}

// ObsoleteNotes returns the records that remove the notes that nothing reads any more. The outcomes of an undone
// deletion stay, because a later leader may have to write their markers again.
func ObsoleteNotes(image *metadata.Image) (records []metadata.Record) {
	deletions := map[ident.UUID]ident.Offset{}
	for _, t := range All(image) {
		deletions[t.ID] = t.Offset
	}
	for key := range Notes(image).All() {
		kind, id, offset := parseNoteKey(key)
		topic, exists := image.TopicByID(id)
		current, kept := deletions[id]
		needed := kept && current == offset
		switch {
		case kind == uncleanKind:
			needed = len(deletions) > 0
		case kind == undoKind:
			needed = exists
		case kind == incompleteKind:
			needed = exists && isRecovering(topic)
		case kind == outcomeKind && exists:
			undo, undone := UndoOf(image, id)
			needed = undone && undo.Offset == offset
		}
		if !needed {
			records = append(records, record(NotesResourceName, key, nil))
		}
	}
	return records
}

// Notes returns the configs of NotesResourceName.
func Notes(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, NotesResourceName)
}

func uncleanKey(broker ident.NodeID) string { return fmt.Sprintf("%s.%d", uncleanKind, broker) }

func noteKey(kind string, id ident.UUID, deletion ident.Offset, subject int64) string {
	return fmt.Sprintf("%s.%s.%d.%d", kind, id, deletion, subject)
}

// parseNoteKey returns zero values for the parts that a key lacks.
func parseNoteKey(key string) (kind string, id ident.UUID, deletion ident.Offset) {
	parts := append(strings.SplitN(key, ".", 4), "", "")
	id, _ = ident.ParseUUID(parts[1])
	offset, _ := strconv.ParseInt(parts[2], 10, 64)
	return parts[0], id, ident.Offset(offset)
}
