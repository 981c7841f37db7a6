package journal

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// CommitTimeout is how long a response waits for its records. It is Kafka's default offsets.commit.timeout.ms.
const CommitTimeout = 5 * time.Second

// RecordOverhead bounds the bytes that a record takes besides its key and value, in memory and in a batch.
const RecordOverhead = 48

// batchBytes limits how many changes share a write. A larger change is written on its own.
const batchBytes = 512 << 10

// smallBacklog is the size of uncommitted records that a coordinator accepts even when its memory is full, so that existing
// groups can always commit and open transactions can always end.
const smallBacklog = 256 << 10

// keptChanges limits the capacity that an empty journal retains after a burst, which Backlog does not include.
const keptChanges = 256

// Sequence counts the records added to a Journal.
type Sequence int64

// Record sets a key, or deletes it if Value is nil.
type Record struct {
	Key, Value []byte
}

// change is a list of records that is written atomically.
type change struct {
	records []Record
	bytes   int64
	sealed  ident.Instant

	// A transactional change is a batch of its own: the records of marker's producer, or else, if isMarker is set, the marker.
	transactional, isMarker bool
	marker                  batch.Marker
}

// appendTo appends the batch of a transactional change.
func (c *change) appendTo(dst []byte, wallMillis int64) []byte {
	if c.isMarker {
		return append(dst, c.marker.Batch(wallMillis)...)
	}
	builder := batch.NewBuilder(0, 0, wallMillis).Producer(c.marker.ProducerID, c.marker.ProducerEpoch, 0).Transactional()
	return c.addTo(builder).AppendTo(dst)
}

func (c *change) addTo(builder *batch.Builder) *batch.Builder {
	for _, r := range c.records {
		builder.Append(r.Key, r.Value)
	}
	return builder
}

type waiter struct {
	sequence Sequence
	deadline ident.Instant
	done     func(*kerr.Error)
}

// Journal holds the records that are not yet committed and the responses that wait for them. The zero value is empty.
type Journal struct {
	open    change
	changes []change
	backlog int64

	write        []byte // the batches in flight, or nil
	writeChanges int    // the number of changes in them

	added, committed Sequence
	waiters          []waiter // in the order of their deadlines
	ready            []func()
}

// Add appends a record to the current change and returns its sequence.
func (j *Journal) Add(r Record) Sequence {
	size := int64(len(r.Key) + len(r.Value) + RecordOverhead)
	j.open.records = append(j.open.records, r)
	j.open.bytes += size
	j.backlog += size
	j.added++
	return j.added
}

// Seal ends the current change and makes it available to NextWrite.
func (j *Journal) Seal(now ident.Instant) {
	if len(j.open.records) > 0 {
		j.open.sealed = now
		j.changes = append(j.changes, j.open)
		j.open = change{}
	}
}

// SealTransactional is Seal for a change whose records belong to a producer's transaction.
func (j *Journal) SealTransactional(now ident.Instant, producerID int64, epoch int16) {
	j.open.transactional, j.open.marker = true, batch.Marker{ProducerID: producerID, ProducerEpoch: epoch}
	j.open.bytes += batch.HeaderSize
	j.backlog += batch.HeaderSize
	j.Seal(now)
}

// AddMarker adds a transaction marker as a change of its own, and returns its sequence. No change may be open.
func (j *Journal) AddMarker(now ident.Instant, m batch.Marker) Sequence {
	sequence := j.Add(Record{})
	j.SealTransactional(now, m.ProducerID, m.ProducerEpoch)
	last := &j.changes[len(j.changes)-1]
	last.isMarker, last.marker = true, m
	return sequence
}

// Barrier returns a sequence whose commit proves that no other coordinator had taken over when Barrier was called. A deposed
// coordinator can serve requests until it learns of its successor, but it can commit nothing that it appends from then on.
//
// Any change that NextWrite has not returned yet serves as the proof. If there is none, Barrier adds a tombstone for unusedKey, so
// all callers share at most 1 record for each write. No change may be open.
func (j *Journal) Barrier(now ident.Instant, unusedKey []byte) Sequence {
	if len(j.changes) == j.writeChanges {
		j.Add(Record{Key: unusedKey})
		j.Seal(now)
	}
	return j.added
}

// Backlog returns the size of the uncommitted records in bytes.
func (j *Journal) Backlog() int64 { return j.backlog }

// Stalled reports whether a change has been waiting for CommitTimeout.
func (j *Journal) Stalled(now ident.Instant) bool {
	return len(j.changes) > 0 && now.Sub(j.changes[0].sealed) >= CommitTimeout
}

// Backlogged reports whether the uncommitted records are too many to be exempt from memory limits.
func (j *Journal) Backlogged() bool { return j.backlog > smallBacklog }

// NextWrite returns the record batches to append, or nil if there are none. It returns the same bytes until Committed is
// called. The caller must not modify them.
func (j *Journal) NextWrite(wallMillis int64) []byte {
	if j.write != nil || len(j.changes) == 0 {
		return j.write
	}
	plain := batch.NewBuilder(0, 0, wallMillis)
	endPlain := func() {
		if plain.Len() > 0 {
			j.write = plain.AppendTo(j.write)
			plain.Reset(0, 0, wallMillis)
		}
	}
	for _, c := range j.changes {
		if j.writeChanges > 0 && int64(len(j.write)+plain.Size())+c.bytes > batchBytes {
			break
		}
		if j.writeChanges++; c.transactional {
			endPlain()
			j.write = c.appendTo(j.write, wallMillis)
		} else {
			c.addTo(plain)
		}
	}
	endPlain()
	return j.write
}

// Committed reports that the batches from NextWrite are committed, which releases the responses that wait for them.
func (j *Journal) Committed() {
	for _, c := range j.changes[:j.writeChanges] {
		j.committed += Sequence(len(c.records))
		j.backlog -= c.bytes
	}
	j.changes = slices.Delete(j.changes, 0, j.writeChanges)
	if len(j.changes) == 0 && cap(j.changes) > keptChanges {
		j.changes = nil
	}
	j.write, j.writeChanges = nil, 0
	j.release(nil, func(w waiter) bool { return w.sequence <= j.committed })
}

// After makes done ready once sequence is committed. done receives an error instead if that takes CommitTimeout or the
// journal is closed; the records may still be committed in that case.
func (j *Journal) After(now ident.Instant, sequence Sequence, done func(*kerr.Error)) {
	if sequence <= j.committed {
		j.ready = append(j.ready, func() { done(nil) })
		return
	}
	j.waiters = append(j.waiters, waiter{sequence, now.Add(CommitTimeout), done})
}

// Respond is After for a reply function, which receives either the response or an error.
func Respond[T any](j *Journal, now ident.Instant, sequence Sequence, reply func(*T, *kerr.Error), response *T, err *kerr.Error) {
	j.After(now, sequence, func(failed *kerr.Error) {
		if err := cmp.Or(failed, err); err != nil {
			reply(nil, err)
		} else {
			reply(response, nil)
		}
	})
}

// NextDeadline returns when Tick must be called next.
func (j *Journal) NextDeadline() ident.Instant {
	if len(j.waiters) == 0 {
		return ident.Never
	}
	return j.waiters[0].deadline
}

// Tick fails the responses that have waited too long.
func (j *Journal) Tick(now ident.Instant) {
	j.release(kerr.CoordinatorNotAvailable, func(w waiter) bool { return w.deadline <= now })
}

// Close fails all waiting responses.
func (j *Journal) Close() {
	j.release(kerr.NotCoordinator, func(waiter) bool { return true })
}

func (j *Journal) release(err *kerr.Error, due func(waiter) bool) {
	j.waiters = slices.DeleteFunc(j.waiters, func(w waiter) bool {
		if !due(w) {
			return false
		}
		j.ready = append(j.ready, func() { w.done(err) })
		return true
	})
}

// TakeReady returns the responses that can be sent, as functions to call once, in order.
func (j *Journal) TakeReady() []func() {
	ready := j.ready
	j.ready = nil
	return ready
}

// IsCommitted reports whether the records up to sequence are committed.
func (j *Journal) IsCommitted(sequence Sequence) bool { return sequence <= j.committed }
