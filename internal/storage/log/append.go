package log

import (
	"errors"
	"fmt"
	"math"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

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

// End is the log's end after the append.
func (i AppendInfo) End() ident.Offset { return i.Last + 1 }

// AppendAsLeader appends complete batches with one write. It sets their offsets, the leader epoch and, with
// Settings.LogAppendTime, their timestamp in place. It verifies each checksum once, but no record; see AppendValidated.
// Batches of idempotent producers are checked against the producer state, which can result in ErrOutOfOrderSequence,
// ErrProducerFenced or AppendInfo.Duplicate.
//
// batch.ErrCorrupt, batch.ErrTruncated, ErrTooLarge and the producer errors leave the log as it was.
func (l *Log) AppendAsLeader(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	if err := l.parse(batches); err != nil {
		return AppendInfo{}, err
	}
	return l.appendParsed(batches, epoch)
}

// AppendValidated is AppendAsLeader for a batch whose checksum and timestamps need no further verification.
func (l *Log) AppendValidated(valid batch.Validated, epoch ident.Epoch) (AppendInfo, error) {
	switch {
	case l.err != nil:
		return AppendInfo{}, l.err
	case len(valid.Bytes()) == 0:
		return AppendInfo{}, fmt.Errorf("log %s: append: %w", l.dir, batch.ErrTruncated)
	}
	l.headers = append(l.headers[:0], valid.Header())
	info, err := l.appendParsed(valid.Bytes(), epoch)
	if err == nil && !info.Duplicate {
		l.trustTimestamps(info)
	}
	return info, err
}

// AppendAsCoordinator is AppendAsLeader for batches that the broker itself has built. They may be markers, and their
// producers are not checked: the offsets of a transaction have no sequence numbers.
func (l *Log) AppendAsCoordinator(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	if err := l.parse(batches); err != nil {
		return AppendInfo{}, err
	}
	if err := l.lowerEpoch(epoch); err != nil {
		return AppendInfo{}, err
	}
	info, err := l.stampAndWrite(batches, epoch)
	if err == nil {
		l.trustTimestamps(info)
	}
	return info, err
}

// trustTimestamps records that the headers of the batches that were just appended have the right timestamps.
func (l *Log) trustTimestamps(info AppendInfo) {
	a := l.active()
	pos := a.size - int64(info.Bytes)
	for _, h := range l.headers {
		if prefix := a.times.verified(); prefix.bytes == pos {
			a.times.extend(prefix, h, pos, h.MaxTimestamp)
		}
		pos += int64(h.Size())
	}
}

// lowerEpoch accepts a leader epoch below the latest. A replica assigns only a higher one when it is elected, so the
// latest has a wrong digit.
func (l *Log) lowerEpoch(epoch ident.Epoch) error {
	if latest, ok := l.epochs.Latest(); ok && epoch < latest {
		return l.AssignEpoch(epoch)
	}
	return nil
}

// appendParsed is AppendAsLeader for the batches that l.headers describe.
func (l *Log) appendParsed(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	if err := l.lowerEpoch(epoch); err != nil {
		return AppendInfo{}, err
	}
	earlier, found, err := l.producers.CheckAll(l.headers)
	if errors.Is(err, ErrOutOfOrderSequence) {
		more, failed := l.producers.Recall(l.headers, &l.replayer)
		if failed != nil {
			return AppendInfo{}, l.poison("read a producer's earlier batches", failed)
		}
		forgot := l.producers.ForgetOutdated(l.headers, &l.replayer)
		if forgot || more {
			earlier, found, err = l.producers.CheckAll(l.headers)
		}
	}
	if found || err != nil {
		var info AppendInfo
		if found {
			info = duplicateOf(earlier)
		}
		info.LogAppendTime = -1
		if l.cfg.LogAppendTime {
			info.LogAppendTime = info.MaxTimestamp
		}
		return info, err
	}
	return l.stampAndWrite(batches, epoch)
}

// stampAndWrite gives the batches of l.headers their offsets, epoch and append time, and writes them.
func (l *Log) stampAndWrite(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	stamp := int64(-1)
	if l.cfg.LogAppendTime && l.cfg.WallMillis != nil {
		stamp = l.cfg.WallMillis()
	}
	next, pos := l.active().next, 0
	for i := range l.headers {
		h := &l.headers[i]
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
			return AppendInfo{}, fmt.Errorf("log %s: offset overflow at %d", l.dir, next)
		}
		next = h.NextOffset()
		pos += h.Size()
	}
	info, err := l.write(batches)
	info.LogAppendTime = stamp
	return info, err
}

// AppendAsFollower appends the leader's batches unchanged, with one write unless they span more offsets than a segment
// can. It verifies their checksums, and returns ErrNotContiguous unless they continue the log with rising offsets and
// epochs. Compaction gaps are allowed, except in the metadata log (Config.StopOnCorruption). An empty log also accepts
// a batch that begins before its start, because the leader's log start can lie within a batch.
func (l *Log) AppendAsFollower(batches []byte) (AppendInfo, error) {
	if err := l.parse(batches); err != nil {
		return AppendInfo{}, err
	}
	next := l.active().next
	latest, _ := l.epochs.Latest()
	first, gaps := l.headers[0], false
	empty := l.start == next
	if empty && first.LastOffset() >= next {
		next = min(next, first.BaseOffset)
	}
	for _, h := range l.headers {
		if !l.gaps.mayFollow(h.BaseOffset, next) {
			return AppendInfo{}, fmt.Errorf("log %s: %w: batch at offset %d, the log ends at %d",
				l.dir, ErrNotContiguous, h.BaseOffset, next)
		}
		if h.LeaderEpoch < latest {
			return AppendInfo{}, fmt.Errorf("log %s: %w: batch at offset %d has leader epoch %d, after epoch %d",
				l.dir, ErrNotContiguous, h.BaseOffset, h.LeaderEpoch, latest)
		}
		gaps = gaps || h.BaseOffset > next
		next, latest = h.NextOffset(), h.LeaderEpoch
	}
	if gaps {
		if err := l.gaps.record(); err != nil {
			return AppendInfo{}, err
		}
		l.producers.MissedBelow(next)
	}
	if empty {
		if err := l.prepareEmpty(first, batches); err != nil {
			return AppendInfo{}, err
		}
	}
	return l.writeParts(batches)
}

// writeParts calls write as often as needed: in a compacted log, adjacent batches can be further apart than one
// segment's offsets reach.
func (l *Log) writeParts(batches []byte) (AppendInfo, error) {
	all := l.headers
	defer func() { l.headers = all }()
	var sum AppendInfo
	for done := 0; done < len(all); done += len(l.headers) {
		a := l.active()
		base := a.base
		if all[done].LastOffset()-base > math.MaxInt32 {
			base = a.next // where the next segment will begin
		}
		n, size := 1, all[done].Size()
		for done+n < len(all) && all[done+n].LastOffset()-base <= math.MaxInt32 {
			size += all[done+n].Size()
			n++
		}
		l.headers = all[done : done+n]
		info, err := l.write(batches[:size])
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

// parse splits batches into l.headers and checks each of them.
func (l *Log) parse(batches []byte) error {
	if l.err != nil {
		return l.err
	}
	l.headers = l.headers[:0]
	if len(batches) > math.MaxInt32 {
		return fmt.Errorf("log %s: %w: %d bytes", l.dir, ErrTooLarge, len(batches))
	}
	for rest := batches; len(rest) > 0 || len(l.headers) == 0; {
		one, after, h, err := batch.Next(rest)
		if err == nil {
			err = batch.VerifyCRC(one, h)
		}
		if err != nil {
			return fmt.Errorf("log %s: append: %w", l.dir, err)
		}
		l.headers = append(l.headers, h)
		rest = after
	}
	return nil
}

// write appends the batches that l.headers describe.
func (l *Log) write(batches []byte) (AppendInfo, error) {
	first, last := l.headers[0], l.headers[len(l.headers)-1]
	info := AppendInfo{
		First: first.BaseOffset, Last: last.LastOffset(),
		Batches: len(l.headers), Bytes: len(batches),
		MaxTimestamp: -1, LogAppendTime: -1,
	}
	for i := range l.headers {
		info.MaxTimestamp = max(info.MaxTimestamp, l.headers[i].MaxTimestamp)
	}
	if err := l.admitEpoch(first.LeaderEpoch); err != nil {
		return AppendInfo{}, err
	}
	if err := l.rollFor(int64(len(batches)), info.Last, max(info.MaxTimestamp, headerTimestamp(last))); err != nil {
		return AppendInfo{}, err
	}
	a := l.active()
	if last.LastOffset()-a.base > math.MaxInt32 {
		return AppendInfo{}, fmt.Errorf("log %s: %w: offsets %d to %d",
			l.dir, ErrTooLarge, first.BaseOffset, last.LastOffset())
	}
	if n, err := a.file().WriteAt(batches, a.size); err != nil || n != len(batches) {
		if err == nil {
			err = errors.New("short write")
		}
		return AppendInfo{}, l.poison("write", err)
	}
	a.dirty = true
	if a.size == 0 {
		a.firstTS, a.firstKnown = headerTimestamp(first), true
	}
	l.unflushedBytes += int64(len(batches))
	x := a.loaded.Load()
	if err := l.updateProducers(batches); err != nil {
		return AppendInfo{}, l.poison("transaction marker", err)
	}
	pos := a.size
	for _, h := range l.headers {
		// No epoch begins below the log start: recovery would take that as evidence against the checkpointed start.
		if l.epochs.Assign(h.LeaderEpoch, max(h.BaseOffset, l.start)) {
			l.epochsChanged()
		}
		a.note(x, h, pos)
		l.tail = l.tail.with(h.BaseOffset, pos)
		pos += int64(h.Size())
	}
	l.publish(false)
	return info, l.settle()
}
