package deadletters

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// Cause is why a queue has abandoned a record.
type Cause string

// The causes.
const (
	Rejected  Cause = "rejected"
	Exhausted Cause = "exhausted"
)

func causeOf(exhausted bool) Cause {
	if exhausted {
		return Exhausted
	}
	return Rejected
}

// ID is the place of a letter in the dead-letter topic, with the text PARTITION/OFFSET. That of an archived record is its origin,
// with the text TOPIC/PARTITION/OFFSET.
type ID struct {
	// Topic is set only for an archived record.
	Topic     string
	Partition int32
	Offset    int64
}

func (id ID) String() string { return strings.TrimPrefix(Place(id).String(), "/") }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	topic, rest := "", string(text)
	if strings.Count(rest, "/") == 2 {
		topic, rest, _ = strings.Cut(rest, "/")
	}
	index, number, _ := strings.Cut(rest, "/")
	partition, partitionErr := strconv.ParseUint(index, 10, 31)
	offset, offsetErr := strconv.ParseUint(number, 10, 63)
	if partitionErr != nil || offsetErr != nil {
		return errors.New("use an ID that dead-letters lists, such as 0/17 or orders/0/17")
	}
	*id = ID{topic, int32(partition), int64(offset)}
	return nil
}

// Place is that of a record in any topic.
type Place struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

func (p Place) String() string { return fmt.Sprintf("%s/%d/%d", p.Topic, p.Partition, p.Offset) }

func (p Place) key() partitionstate.Key {
	return partitionstate.Key{Topic: p.Topic, Index: p.Partition}
}

// Letter describes a dead letter or an archived record.
type Letter struct {
	ID ID `json:"id"`
	// Time is when the letter was written.
	Time       time.Time `json:"time"`
	Origin     Place     `json:"origin"`
	Cause      Cause     `json:"cause"`
	Deliveries int16     `json:"deliveries"`
	// Copy is set if the letter has a key, a value or a header of its record.
	Copy bool `json:"copy"`
	// Redriven is as of the start of the command.
	Redriven bool `json:"redriven"`

	// topicID is that of the origin, or zero if the letter lacks it.
	topicID ident.UUID
	// settles has the letter's offset, and the preceding ones that have no other letter to redrive.
	settles span
}

func (l Letter) isArchived() bool { return l.ID.Topic != "" }

// parse returns a dead letter of the queue with its copy of the record, or false for any other record.
func parse(r *kgo.Record, queue string) (l Letter, copied *kgo.Record, ok bool) {
	headers := make([]batch.RecordHeader, len(r.Headers))
	for i, h := range r.Headers {
		headers[i] = batch.RecordHeader{Key: h.Key, Value: h.Value}
	}
	origin, letter, own, ok := share.ParseHeaders(headers)
	if !ok || origin.Group != queue {
		return l, nil, false
	}
	copied = &kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers[:own]}
	if bytes.Equal(r.Key, origin.Key(letter)) {
		copied.Key = nil
	}
	l = Letter{
		ID: ID{"", r.Partition, r.Offset}, Time: r.Timestamp.UTC(), Origin: Place{origin.Topic, origin.Partition, int64(letter.Offset)},
		Cause: causeOf(letter.Exhausted), Deliveries: letter.Deliveries, Copy: copied.Key != nil || len(r.Value) > 0 || own > 0, topicID: origin.TopicID,
	}
	return l, copied, true
}

// filter selects the letters that meet all of its conditions. The zero value selects those that are not redriven.
type filter struct {
	ids      map[ID]bool
	cause    Cause
	topic    string
	from, to session.TimeFlag
	count    int
	redriven bool
}

func (f *filter) addID(texts string) error {
	if f.ids == nil {
		f.ids = map[ID]bool{}
	}
	for text := range strings.SplitSeq(texts, ",") {
		var id ID
		if err := id.UnmarshalText([]byte(text)); err != nil {
			return err
		}
		f.ids[id] = true
	}
	return nil
}

func (f *filter) setCause(text string) error {
	if f.cause = Cause(text); f.cause != Rejected && f.cause != Exhausted {
		return errors.New("use rejected or exhausted")
	}
	return nil
}

func (f *filter) setCount(text string) (err error) {
	if f.count, err = strconv.Atoi(text); err != nil || f.count < 1 {
		return errors.New("use a whole number, 1 or more")
	}
	return nil
}

// readsRedriven reports whether apply needs the redriven letters, which it does to tell one from a mistyped ID.
func (f *filter) readsRedriven() bool { return f.redriven || f.ids != nil }

// apply returns the selected letters, oldest first.
func (f *filter) apply(all []Letter) ([]Letter, error) {
	selected, found := []Letter{}, map[ID]bool{}
	for _, l := range all {
		if f.ids[l.ID] {
			found[l.ID] = true
		}
		switch {
		case f.ids != nil && !f.ids[l.ID], l.Redriven && !f.redriven:
		case f.cause != "" && l.Cause != f.cause, f.topic != "" && l.Origin.Topic != f.topic:
		case l.Time.Before(f.from.Time), !f.to.IsZero() && !l.Time.Before(f.to.Time):
		default:
			selected = append(selected, l)
		}
	}
	for id := range f.ids {
		if !found[id] {
			return nil, fmt.Errorf("the queue has no dead letter %s; use an ID from the first column of dead-letters", id)
		}
	}
	slices.SortFunc(selected, func(a, b Letter) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.ID.Topic, b.ID.Topic),
			cmp.Compare(a.ID.Partition, b.ID.Partition), cmp.Compare(a.ID.Offset, b.ID.Offset))
	})
	if f.count > 0 {
		selected = selected[:min(f.count, len(selected))]
	}
	return selected, nil
}

func renderLetters(w io.Writer, letters []Letter, limit int) {
	if len(letters) == 0 {
		fmt.Fprintln(w, "No dead letters are selected. Those that have been redriven need --include-redriven.")
		return
	}
	yesNo := map[bool]string{true: "yes", false: "no"}
	table := session.NewTable(w, "ID", "TIME", "ORIGIN", "CAUSE", "DELIVERIES", "COPY", "REDRIVEN")
	for _, l := range letters[:min(len(letters), limit)] {
		table.Row(l.ID, l.Time.Format(time.RFC3339), l.Origin, l.Cause, l.Deliveries, yesNo[l.Copy], yesNo[l.Redriven])
	}
	table.Flush()
	if more := len(letters) - limit; more > 0 {
		fmt.Fprintf(w, "... and %d more\n", more)
	}
}
