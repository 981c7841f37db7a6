package log

import (
	"errors"
	"fmt"
	"math"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

var (
	// ErrOutOfOrderSequence reports that a producer's batch does not follow its last one. Kafka:
	// OUT_OF_ORDER_SEQUENCE_NUMBER (45).
	ErrOutOfOrderSequence = producerstate.ErrOutOfOrderSequence
	// ErrProducerFenced reports that a producer has been replaced by one with a higher epoch. Kafka:
	// INVALID_PRODUCER_EPOCH (47).
	ErrProducerFenced = producerstate.ErrProducerFenced
)

// ErrTransactionOpen reports a batch that is not transactional although its producer has an open transaction. Kafka:
// INVALID_TXN_STATE (48).
var ErrTransactionOpen = producerstate.ErrTransactionOpen

// AppendInfo describes the result of an append.
type AppendInfo struct {
	// First and Last are the offsets of the first and the last record.
	First, Last ident.Offset
	Batches     int
	Bytes       int
	// MaxTimestamp is the largest timestamp in ms, -1 when there is none.
	MaxTimestamp int64
	// LogAppendTime is the timestamp that the leader assigned, or -1 if the records keep the producer's.
	LogAppendTime int64
	// Duplicate is set if the producer had already written a batch with these sequence numbers. Nothing was appended,
	// and First and Last are the original offsets.
	Duplicate bool
}

func duplicateOf(b producerstate.Batch) AppendInfo {
	return AppendInfo{First: b.First, Last: b.Last, MaxTimestamp: b.Timestamp, Duplicate: true}
}

// End is the log's end after the append.
func (i AppendInfo) End() ident.Offset { return i.Last + 1 }

// appender validates batches, assigns their offsets and writes them to the active segment. The owner's lock guards it.
//
// Invariant: a batch is published to readers only after the producer state, abort index, leader epochs and offset index
// include it.
type appender struct {
	*store
	replayer     *replayer
	flusher      *flusher
	maintainer   *maintainer
	leaderEpochs *leaderEpochs
	roller       *roller

	headers []batch.Header // of the batches that are being appended; reused by the next append
}

// AppendAsLeader appends complete batches with one write. It sets their offsets, the leader epoch and, with
// Settings.LogAppendTime, their timestamp in place. It verifies each checksum once, but no record; see AppendValidated.
// Batches of idempotent producers are checked against the producer state, which can result in ErrOutOfOrderSequence,
// ErrProducerFenced or AppendInfo.Duplicate.
//
// batch.ErrCorrupt, batch.ErrTruncated, ErrTooLarge and the producer errors leave the log as it was.
func (ap *appender) AppendAsLeader(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	if err := ap.parse(batches); err != nil {
		return AppendInfo{}, err
	}
	return ap.appendParsed(batches, epoch)
}

// AppendValidated is AppendAsLeader for a batch whose checksum and timestamps need no further verification.
func (ap *appender) AppendValidated(valid batch.Validated, epoch ident.Epoch) (AppendInfo, error) {
	switch {
	case ap.err != nil:
		return AppendInfo{}, ap.err
	case len(valid.Bytes()) == 0:
		return AppendInfo{}, fmt.Errorf("log %s: append: %w", ap.dir, batch.ErrTruncated)
	}
	ap.headers = append(ap.headers[:0], valid.Header())
	info, err := ap.appendParsed(valid.Bytes(), epoch)
	if err == nil && !info.Duplicate {
		ap.trustTimestamps(info)
	}
	return info, err
}

// AppendAsCoordinator is AppendAsLeader for batches that the broker itself has built. They may be markers, and their
// producers are not checked: the offsets of a transaction have no sequence numbers.
func (ap *appender) AppendAsCoordinator(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	if err := ap.parse(batches); err != nil {
		return AppendInfo{}, err
	}
	if err := ap.leaderEpochs.acceptLower(epoch); err != nil {
		return AppendInfo{}, err
	}
	info, err := ap.stampAndWrite(batches, epoch)
	if err == nil {
		ap.trustTimestamps(info)
	}
	return info, err
}

// trustTimestamps records that the headers of the batches that were just appended have the right timestamps.
func (ap *appender) trustTimestamps(info AppendInfo) {
	a := ap.active()
	pos := a.size - int64(info.Bytes)
	for _, h := range ap.headers {
		if prefix := a.times.verified(); prefix.bytes == pos {
			a.times.extend(prefix, h, pos, h.MaxTimestamp)
		}
		pos += int64(h.Size())
	}
}

// appendParsed is AppendAsLeader for the batches that ap.headers describe.
func (ap *appender) appendParsed(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	if err := ap.leaderEpochs.acceptLower(epoch); err != nil {
		return AppendInfo{}, err
	}
	earlier, found, err := ap.producers.CheckAll(ap.headers)
	if errors.Is(err, ErrOutOfOrderSequence) {
		more, failed := ap.producers.Recall(ap.headers, ap.replayer)
		if failed != nil {
			return AppendInfo{}, ap.poison("read a producer's earlier batches", failed)
		}
		forgot := ap.producers.ForgetOutdated(ap.headers, ap.replayer)
		if forgot || more {
			earlier, found, err = ap.producers.CheckAll(ap.headers)
		}
	}
	if found || err != nil {
		var info AppendInfo
		if found {
			info = duplicateOf(earlier)
		}
		info.LogAppendTime = -1
		if ap.cfg.LogAppendTime {
			info.LogAppendTime = info.MaxTimestamp
		}
		return info, err
	}
	return ap.stampAndWrite(batches, epoch)
}

// stampAndWrite gives the batches of ap.headers their offsets, epoch and append time, and writes them.
func (ap *appender) stampAndWrite(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	stamp := int64(-1)
	if ap.cfg.LogAppendTime && ap.cfg.WallMillis != nil {
		stamp = ap.cfg.WallMillis()
	}
	next, pos := ap.active().next, 0
	for i := range ap.headers {
		h := &ap.headers[i]
		h.BaseOffset, h.LeaderEpoch = next, epoch
		batch.SetBaseOffset(batches[pos:], next)
		batch.SetLeaderEpoch(batches[pos:], epoch)
		switch {
		case stamp >= 0:
			batch.SetLogAppendTime(batches[pos:], h, stamp)
		case h.IsLogAppendTime():
			batch.ClearLogAppendTime(batches[pos:], h) // only the leader may set that attribute
		}
		if h.NextOffset() <= next {
			return AppendInfo{}, fmt.Errorf("log %s: offset overflow at %d", ap.dir, next)
		}
		next = h.NextOffset()
		pos += h.Size()
	}
	info, err := ap.write(batches)
	info.LogAppendTime = stamp
	return info, err
}

// writeParts calls write as often as needed: in a compacted log, adjacent batches can be further apart than one
// segment's offsets reach.
func (ap *appender) writeParts(batches []byte) (AppendInfo, error) {
	all := ap.headers
	defer func() { ap.headers = all }()
	var sum AppendInfo
	for done := 0; done < len(all); done += len(ap.headers) {
		a := ap.active()
		base := a.base
		if all[done].LastOffset()-base > math.MaxInt32 {
			base = a.next // where the next segment will begin
		}
		n, size := 1, all[done].Size()
		for done+n < len(all) && all[done+n].LastOffset()-base <= math.MaxInt32 {
			size += all[done+n].Size()
			n++
		}
		ap.headers = all[done : done+n]
		info, err := ap.write(batches[:size])
		if err != nil {
			return AppendInfo{}, err
		}
		batches = batches[size:]
		if done == 0 {
			sum = info
			continue
		}
		sum.Last, sum.Batches, sum.Bytes = info.Last, sum.Batches+info.Batches, sum.Bytes+info.Bytes
		sum.MaxTimestamp = max(sum.MaxTimestamp, info.MaxTimestamp)
	}
	return sum, nil
}

// parse splits batches into ap.headers and checks each of them.
func (ap *appender) parse(batches []byte) error {
	if ap.err != nil {
		return ap.err
	}
	ap.headers = ap.headers[:0]
	if len(batches) > math.MaxInt32 {
		return fmt.Errorf("log %s: %w: %d bytes", ap.dir, ErrTooLarge, len(batches))
	}
	for rest := batches; len(rest) > 0 || len(ap.headers) == 0; {
		one, after, h, err := batch.Next(rest)
		if err == nil {
			err = batch.VerifyCRC(one, h)
		}
		if err != nil {
			return fmt.Errorf("log %s: append: %w", ap.dir, err)
		}
		ap.headers = append(ap.headers, h)
		rest = after
	}
	return nil
}

// write appends the batches that ap.headers describe.
func (ap *appender) write(batches []byte) (AppendInfo, error) {
	first, last := ap.headers[0], ap.headers[len(ap.headers)-1]
	info := AppendInfo{
		First: first.BaseOffset, Last: last.LastOffset(),
		Batches: len(ap.headers), Bytes: len(batches),
		MaxTimestamp: -1, LogAppendTime: -1,
	}
	for i := range ap.headers {
		info.MaxTimestamp = max(info.MaxTimestamp, ap.headers[i].MaxTimestamp)
	}
	if err := ap.leaderEpochs.admit(first.LeaderEpoch); err != nil {
		return AppendInfo{}, err
	}
	if err := ap.roller.rollFor(int64(len(batches)), info.Last, max(info.MaxTimestamp, headerTimestamp(last))); err != nil {
		return AppendInfo{}, err
	}
	a := ap.active()
	if last.LastOffset()-a.base > math.MaxInt32 {
		return AppendInfo{}, fmt.Errorf("log %s: %w: offsets %d to %d",
			ap.dir, ErrTooLarge, first.BaseOffset, last.LastOffset())
	}
	if n, err := a.file().WriteAt(batches, a.size); err != nil || n != len(batches) {
		if err == nil {
			err = errors.New("short write")
		}
		return AppendInfo{}, ap.poison("write", err)
	}
	a.dirty = true
	if a.size == 0 {
		a.firstTS = headerTimestamp(first)
		a.firstKnown = true
	}
	ap.flusher.appended(len(batches))
	x := a.loaded.Load()
	if err := ap.updateProducers(batches); err != nil {
		return AppendInfo{}, ap.poison("transaction marker", err)
	}
	pos := a.size
	for _, h := range ap.headers {
		// No epoch begins below the log start: recovery would take that as evidence against the checkpointed start.
		if ap.epochs.Assign(h.LeaderEpoch, max(h.BaseOffset, ap.start)) {
			ap.epochsChanged()
		}
		a.note(x, h, pos)
		ap.tail = ap.tail.with(h.BaseOffset, pos)
		pos += int64(h.Size())
	}
	ap.publish(false)
	return info, ap.maintainer.settle()
}

// AppendMarker appends a transaction marker as the leader. The errors of batch.Marker.Check leave the log as it was.
// nowMs is in ms since 1970.
func (ap *appender) AppendMarker(m batch.Marker, epoch ident.Epoch, nowMs int64) (AppendInfo, error) {
	marked, err := ap.producers.CheckMarker(m)
	if err != nil {
		return AppendInfo{}, err
	}
	info, err := ap.AppendAsCoordinator(m.Batch(nowMs), epoch)
	if err == nil {
		ap.producers.SetMarked(m.ProducerID, marked)
	}
	return info, err
}

// updateProducers applies the batches that were just written, which ap.headers describe.
func (ap *appender) updateProducers(batches []byte) error {
	aborts, err := ap.producers.Append(ap.headers, batches)
	if err != nil || len(aborts) == 0 {
		return err
	}
	a := ap.active()
	ap.dirDirty = ap.dirDirty || a.aborts.Empty()
	return a.aborts.Append(aborts)
}
