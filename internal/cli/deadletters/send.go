package deadletters

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// The headers with which consumers can recognize a redriven record: the queue's name, and the Place of its origin.
const (
	groupHeader  = "__dlq.redrive.group"
	originHeader = "__dlq.redrive.origin"
)

const (
	// lettersPerBatch limits the records in memory, and those that a crash repeats.
	lettersPerBatch = 256
	// kgo accepts limits on batches within these.
	minBatchBytes, maxBatchBytes = 512, 64 << 20
	// maxClockSkew is how far a record's timestamp may be ahead of a dead letter without a topic id. It is the default of
	// message.timestamp.after.max.ms, up to which a broker accepts a producer's clock.
	maxClockSkew = time.Hour
)

type redriveOptions struct {
	session.Approval
	toTopic         string
	allowDuplicates bool
}

func (o *redriveOptions) run(ctx context.Context, q *queue, selected []Letter) error {
	r, err := o.plan(ctx, q, selected)
	if err != nil {
		return err
	}
	if o.DryRun || len(r.Letters) == 0 {
		return cmp.Or(o.Print(q.Out, r, func(w io.Writer) {
			if r.render(w); o.DryRun {
				fmt.Fprintln(w, "\nThis is a dry run. Nothing was changed.")
			}
		}), q.Warn(r.warnings()))
	}
	if o.Format == "" {
		if err := o.Print(q.Out, r, r.render); err != nil {
			return err
		}
	}
	if err := o.Await(ctx, q.Session, fmt.Sprintf("Redrive %s?", session.Count(len(r.Letters), "dead letter"))); err != nil {
		return err
	}
	if !o.Yes { // Another group may have started while the prompt waited.
		if r, err = o.plan(ctx, q, selected); err != nil {
			return err
		}
	}
	if err = r.send(ctx, q); err != nil {
		err = fmt.Errorf("%w\nNo dead letter is lost. To send the rest, run the command again%s", err, r.rest(q.resumable))
	}
	return cmp.Or(err, o.Print(q.Out, r, func(w io.Writer) {
		fmt.Fprintf(w, "\nRedrove %d of %s.\n", r.Sent, session.Count(len(selected), "dead letter"))
	}), q.Warn(r.warnings()))
}

// rest returns the change of flags that selects the letters that are not sent yet, if one is needed.
func (r *Redrive) rest(resumable bool) string {
	var ids []string
	for _, l := range r.Letters {
		if !r.sent[l.ID] {
			ids = append(ids, l.ID.String())
		}
	}
	if resumable || len(ids) == 0 {
		return ""
	}
	return " with --id " + strings.Join(ids, ",") + " in place of any other --id"
}

// send finishes the current batch when ctx ends, so that an interrupt repeats nothing.
func (r *Redrive) send(ctx context.Context, q *queue) error {
	connecting, cancel := q.WithTimeout(ctx)
	defer cancel()
	limits := map[string]int32{}
	for _, d := range r.Destinations {
		limits[d.Topic] = d.maxBytes
	}
	producer, err := q.cluster.Kafka(connecting, withRetention(), kgo.MetadataMinAge(retryPause),
		kgo.RequiredAcks(kgo.AllISRAcks()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.AllowIdempotentProduceCancellation(),
		kgo.ProducerBatchMaxBytesFn(func(topic string) int32 { return min(max(limits[topic], minBatchBytes), maxBatchBytes) }))
	if err != nil {
		return err
	}
	defer producer.Close()
	if err := q.checkMarking(ctx, producer, r.Letters); err != nil {
		return err
	}
	for batch := range slices.Chunk(r.Letters, lettersPerBatch) {
		letters, err := r.load(ctx, q, batch)
		if ctx.Err() != nil {
			return errors.New("the redrive was interrupted")
		} else if err != nil {
			return err
		}
		if err := r.sendBatch(context.WithoutCancel(ctx), q, producer, letters); err != nil {
			return err
		}
	}
	return nil
}

// loaded has letters with the records to send for them, at the same indexes.
type loaded struct {
	letters []Letter
	records []*kgo.Record
}

// load skips the letters whose records cannot be found.
func (r *Redrive) load(ctx context.Context, q *queue, batch []Letter) (result loaded, err error) {
	place := func(l Letter) Place { return Place{q.topic, l.ID.Partition, l.ID.Offset} }
	var places, origins []Place
	for _, l := range batch {
		if !l.isArchived() {
			places = append(places, place(l))
		}
	}
	stored, err := q.lookUp(ctx, places)
	if err != nil {
		return result, err
	}
	for _, l := range batch {
		// Without --to-topic, a copy is compared with its original. An empty value may also stand for a null one, in a
		// compacted dead-letter topic.
		letter := stored[place(l)]
		if l.isArchived() || letter != nil && (r.toTopic == "" || len(letter.Value) == 0) && r.consumes(l.Origin) {
			origins = append(origins, l.Origin)
		}
	}
	originals, err := q.lookUp(ctx, origins)
	if err != nil {
		return result, err
	}
	for _, l := range batch {
		record, err := r.rebuild(l, stored[place(l)], originals[l.Origin])
		if err != nil {
			r.skip(l, err.Error())
			continue
		}
		record.Topic, record.Partition = r.destination(l)
		result.letters, result.records = append(result.letters, l), append(result.records, record)
	}
	return result, nil
}

// rebuild returns the record to send, from the letter as it is stored and the record at its origin. Either may be nil. The
// result gets a new timestamp, because retention could delete it immediately with the old one.
//
// A copy goes to the topic that its letter names only if it matches the original. A queue needs only Read to have offsets in a
// topic, so its owner could otherwise forge a letter, and have an administrator write it there.
func (r *Redrive) rebuild(l Letter, stored, original *kgo.Record) (*kgo.Record, error) {
	var content *kgo.Record
	if stored != nil {
		_, content, _ = parse(stored, r.Queue)
	}
	switch {
	case l.isArchived() && (original == nil || r.hasOtherID(l)):
		return nil, errors.New("the topic no longer has the archived record")
	case l.isArchived():
		content = original
	case content == nil:
		return nil, errors.New("the dead-letter topic has deleted the letter in the meantime")
	case l.Copy && original != nil && sameContent(content, original):
		content = original
	case l.Copy && r.toTopic != "":
	case l.Copy && original == nil:
		return nil, fmt.Errorf("topic %s no longer has the record, so the letter's copy cannot be verified; "+
			"if you trust the writers of the dead-letter topic, pass --to-topic %[1]s", l.Origin.Topic)
	case l.Copy:
		return nil, fmt.Errorf("the letter's copy differs from the record in topic %s, so the letter is forged or the record was replaced; "+
			"check it with consume, and to send it anyway, pass --to-topic", l.Origin.Topic)
	case original == nil:
		return nil, errors.New("the letter has no copy, and its topic no longer has the record; to keep copies, set errors.deadletterqueue.copy.record.enable")
	case r.isReplaced(l, original):
		return nil, errors.New("the letter has no copy, and the record at its origin is newer than the letter, as in a recreated topic; check it with consume")
	case r.hasOtherID(l) && r.toTopic != l.Origin.Topic:
		return nil, fmt.Errorf("the letter has no copy, and topic %s has another id than when the record failed; "+
			"if it is a restored or mirrored copy, and not a recreated topic, pass --to-topic %[1]s", l.Origin.Topic)
	default:
		content = original
	}
	headers := slices.DeleteFunc(slices.Clone(content.Headers), func(h kgo.RecordHeader) bool { return h.Key == groupHeader || h.Key == originHeader })
	return &kgo.Record{Key: content.Key, Value: content.Value, Headers: append(headers,
		kgo.RecordHeader{Key: groupHeader, Value: []byte(r.Queue)}, kgo.RecordHeader{Key: originHeader, Value: []byte(l.Origin.String())},
	)}, nil
}

// isReplaced reports whether the record at a letter's origin is too new to be the one that failed.
func (r *Redrive) isReplaced(l Letter, original *kgo.Record) bool {
	if l.topicID.IsZero() {
		return original.Timestamp.After(l.Time.Add(maxClockSkew))
	}
	return r.hasOtherID(l) && original.Timestamp.After(l.Time)
}

// hasOtherID reports whether a letter's origin was recreated, restored or mirrored since. Only the user knows which, because
// a recreated topic can be filled with old timestamps.
func (r *Redrive) hasOtherID(l Letter) bool {
	return !l.topicID.IsZero() && l.topicID != r.topicIDs[l.Origin.Topic]
}

// sameContent treats null and empty as equal, because a compacted dead-letter topic stores a null value as empty.
func sameContent(a, b *kgo.Record) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) &&
		slices.EqualFunc(a.Headers, b.Headers, func(a, b kgo.RecordHeader) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) })
}

// sendBatch records the letters that were acknowledged, even if others have failed.
func (r *Redrive) sendBatch(ctx context.Context, q *queue, producer *kgo.Client, batch loaded) (failure error) {
	if _, err := q.progress.after(batch.letters); err != nil {
		return err
	}
	producing, cancel := q.WithTimeout(ctx)
	defer cancel()
	errs := map[*kgo.Record]error{}
	for _, result := range producer.ProduceSync(producing, batch.records...) {
		errs[result.Record] = result.Err
	}
	var sent []Letter
	for i, record := range batch.records {
		switch err := errs[record]; {
		case err == nil:
			sent = append(sent, batch.letters[i])
			r.sent[batch.letters[i].ID] = true
		case errors.Is(err, kerr.MessageTooLarge):
			r.skip(batch.letters[i], fmt.Sprintf("the record is too large for topic %s; raise its max.message.bytes", record.Topic))
		case failure == nil:
			failure = fmt.Errorf("write to %s/%d: %w\nFor the cause, run: %s", record.Topic, record.Partition, err, q.Suggest("status"))
		}
	}
	r.Sent += len(sent)
	err := q.markRedriven(ctx, producer, sent)
	if err != nil {
		err = fmt.Errorf("%w\nThe next redrive may repeat the last %s", err, session.Count(len(sent), "record"))
	}
	return errors.Join(failure, err)
}
