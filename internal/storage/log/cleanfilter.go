package log

import (
	"errors"
	"fmt"
	"math"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// cleanFilter decides which records a compaction run keeps. It does no I/O. It keeps the last record of each key, and:
//   - a tombstone, for DeleteRetentionMs after the run that removed the values that it deletes. Its batch records the
//     end of that time, the delete horizon (KIP-534). Only a run that finds it below the clean offset removes it,
//     because those values are then durably gone.
//   - the offsets, without records, of each known producer's last batches: see producerstate.Retention;
//   - the offsets of the first batch of each leader epoch. A follower learns an epoch's start from the batches. If it
//     took a later batch for the first, uncommitted records of the previous epoch on another replica would not look
//     divergent.
//   - the offsets of each segment's last batch, so that a lost end is detected and a follower reaches the log end.
//   - transaction markers, like tombstones: see cleanTransactions. Aborted records go, and replace no others.
//
// As in Kafka, records without a key are removed. A batch whose checksum is valid but whose records cannot be decoded
// stays.
type cleanFilter struct {
	// A horizon up to expiredMs has passed. A batch without one gets horizonMs.
	expiredMs, horizonMs int64

	stats         *CleanStats // From and To bound the dirty section
	keys          *OffsetMap
	rewriter      batch.Rewriter
	scratch       []keyOffset
	mappedBatches int

	// holdFrom is the offset from which expired tombstones stay. removedBelow is the offset after the last one removed.
	holdFrom, removedBelow ident.Offset

	epochStarts  map[ident.Offset]bool
	producers    producerstate.Retention
	transactions cleanTransactions
}

type keyOffset struct {
	hash   keyHash
	offset ident.Offset
}

// errMapFull ends the mapping of keys.
var errMapFull = errors.New("the offset map is full")

func newCleanFilter(
	nowMs int64, settings Compaction, options CleanOptions, stats *CleanStats,
	epochs []epoch.Entry, producers *producerstate.State,
) cleanFilter {
	options.Map.reset()
	latestMs := nowMs + options.UncertainMs
	f := cleanFilter{
		expiredMs: nowMs - settings.HorizonDelayMs, horizonMs: latestMs + min(settings.DeleteRetentionMs, math.MaxInt64-latestMs),
		stats: stats, keys: options.Map, rewriter: batch.Rewriter{Job: options.Job}, holdFrom: maxOffset,
		epochStarts: map[ident.Offset]bool{}, producers: producers.Retention(stats.From),
	}
	for _, e := range epochs {
		f.epochStarts[e.Start] = true
	}
	return f
}

// note maps the keys of a batch. If they do not fit, it ends the dirty section before the batch and returns errMapFull.
func (f *cleanFilter) note(raw []byte, h batch.Header) error {
	if h.LastOffset() < f.stats.From || h.BaseOffset >= f.stats.To || h.IsControl() {
		return nil
	}
	isAborted := f.transactions.aborted.Contains(h)
	f.transactions.met = f.transactions.met || h.IsTransactional()
	if !isAborted && !f.keys.fits(int(h.NumRecords)) {
		f.stats.To, f.stats.MapFull = h.BaseOffset, true
		if f.mappedBatches == 0 {
			return fmt.Errorf("%w: batch at offset %d, room for %d keys: give the cleaner more memory",
				ErrOffsetMapFull, h.BaseOffset, f.keys.Capacity())
		}
		return errMapFull
	}
	f.producers.Note(h)
	if isAborted {
		return nil
	}
	f.mappedBatches++
	// The whole batch is decoded first: a record that consumers cannot read must not replace one that they can.
	f.scratch = f.scratch[:0]
	err := f.rewriter.Walk(raw, h, func(r *batch.RecordView) error {
		if r.Key != nil && r.Offset >= f.stats.From {
			f.scratch = append(f.scratch, keyOffset{hashKey(r.Key), r.Offset})
		}
		return nil
	})
	if err != nil {
		return f.undecodable(err)
	}
	for _, k := range f.scratch {
		f.keys.put(k.hash, k.offset)
	}
	return nil
}

// apply returns what is kept of a batch, or nil. The result is valid until the next call.
func (f *cleanFilter) apply(raw []byte, h batch.Header, lastOfSegment bool) ([]byte, error) {
	f.stats.Records += int64(h.NumRecords)
	keepOffset := lastOfSegment || f.epochStarts[h.BaseOffset]
	switch {
	case h.BaseOffset >= f.stats.To:
		return raw, nil
	case h.IsControl():
		return f.applyMarker(raw, h, keepOffset)
	case h.IsTransactional():
		return f.applyTransactional(raw, h, keepOffset || f.producers.Retains(h))
	}
	return f.applyRecords(raw, h, keepOffset || f.producers.Retains(h))
}

func (f *cleanFilter) applyRecords(raw []byte, h batch.Header, keepOffsets bool) ([]byte, error) {
	horizon, hasHorizon := h.DeleteHorizon()
	expired := hasHorizon && horizon <= f.expiredMs
	keyless := int64(0)
	res, err := f.rewriter.Rewrite(raw, h, batch.Filter{
		DeleteHorizonMs: f.horizonMs,
		KeepEmpty:       keepOffsets,
		Keep: func(r *batch.RecordView) bool {
			if r.Key == nil {
				keyless++
				return false
			}
			if latest, ok := f.keys.latest(r.Key); ok && latest > r.Offset {
				return false
			}
			return r.HasValue || !expired || r.Offset >= f.stats.From || f.keepsExpired(r.Offset)
		},
	})
	if err != nil {
		return raw, f.undecodable(err)
	}
	f.stats.Keyless += keyless
	f.stats.Removed += int64(res.Records - res.Kept)
	return res.Batch, nil
}

// keepsExpired decides on an expired tombstone, and records the outcome.
func (f *cleanFilter) keepsExpired(o ident.Offset) bool {
	if o < f.holdFrom {
		f.removedBelow = max(f.removedBelow, o+1)
		return false
	}
	if f.stats.HeldTombstones == 0 {
		f.stats.FirstHeld = o
	}
	f.stats.HeldTombstones++
	return true
}

// undecodable counts and ignores a decoding error. The checksum was valid, so the producer wrote the batch that way.
func (f *cleanFilter) undecodable(err error) error {
	if errors.Is(err, batch.ErrCorrupt) || errors.Is(err, batch.ErrCompression) {
		f.stats.Undecodable++
		return nil
	}
	return err
}
