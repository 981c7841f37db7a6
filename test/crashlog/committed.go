package main

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// aborts is the outcome of the transaction that a producer began at an offset. A coordinator decides before it writes a
// marker, so the marker that replaces a lost one has the same outcome.
func aborts(producerID int64, first ident.Offset) bool {
	return rand.NewPCG(uint64(producerID), uint64(first)).Uint64()%2 == 0
}

// transactions returns the base offsets of the aborted batches, and the first offset of each producer's open transaction.
func (h *history) transactions() (aborted map[ident.Offset]bool, open map[int64]ident.Offset) {
	aborted, open = map[ident.Offset]bool{}, map[int64]ident.Offset{}
	for _, e := range h.entries {
		switch _, begun := open[e.ProducerID]; {
		case e.IsControl():
			delete(open, e.ProducerID)
		case e.IsTransactional():
			if !begun {
				open[e.ProducerID] = e.BaseOffset
			}
			aborted[e.BaseOffset] = aborts(e.ProducerID, open[e.ProducerID])
		}
	}
	return aborted, open
}

// checkCommitted compares the last stable offset, and what a read_committed consumer receives, with the history. found are all
// batches of the log.
func (h *history) checkCommitted(l *log.Log, found []entry) error {
	start, end := l.StartOffset(), l.EndOffset()
	rng := rand.New(rand.NewPCG(uint64(start), uint64(end)))
	aborted, open := h.transactions()
	for _, f := range found {
		// Compaction will remove the marker, so a new replica could not end this transaction (docs/adr/0035).
		if f.IsTransactional() && !f.IsControl() && f.LastOffset() < l.CleanOffset() {
			return fmt.Errorf("the batch at %d is still transactional, although the log is compacted up to %d", f.BaseOffset, l.CleanOffset())
		}
	}
	// A log may forget the part of a transaction that it has deleted.
	lowest, highest := end, end
	for id, first := range open {
		lowest = min(lowest, max(first, start))
		if i := slices.IndexFunc(found, func(f entry) bool { return f.ProducerID == id && f.IsTransactional() && f.BaseOffset >= first }); i >= 0 {
			highest = min(highest, max(found[i].BaseOffset, start))
		}
	}
	stable := l.LastStableOffset(end)
	if stable < lowest || stable > highest {
		return fmt.Errorf("the last stable offset is %d, want %d to %d; open transactions by producer: %v", stable, lowest, highest, open)
	}
	for _, from := range []ident.Offset{start, start + ident.Offset(rng.Int64N(int64(stable-start)+1))} {
		var want []ident.Offset
		for _, f := range found {
			if f.LastOffset() >= from && f.LastOffset() < stable && f.NumRecords > 0 && !f.IsControl() && !aborted[f.BaseOffset] {
				want = append(want, f.BaseOffset)
			}
		}
		got, err := consume(l, from, stable, rng)
		if err != nil {
			return fmt.Errorf("read_committed from %d: %w", from, err)
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("read_committed from %d to %d gives the batches at %v, but those at %v are committed", from, stable, got, want)
		}
	}
	return nil
}

// consume returns the base offsets of the batches whose records a read_committed consumer delivers. Within each response, it
// skips a producer's transactional batches from the first offset of a listed transaction to the producer's next abort marker.
func consume(l *log.Log, from, below ident.Offset, rng *rand.Rand) (delivered []ident.Offset, err error) {
	for from < below {
		chunk, listed, err := l.ReadCommitted(from, 1+rng.IntN(4000), below, true)
		if err != nil {
			return nil, err
		}
		raw, err := chunk.AppendTo(nil)
		if chunk.Release(); err != nil || len(raw) == 0 {
			return delivered, err
		}
		skipping := map[int64]bool{}
		for len(raw) > 0 {
			one, rest, h, err := batch.Next(raw)
			if err != nil {
				return nil, err
			}
			raw, from = rest, h.NextOffset()
			listed = slices.DeleteFunc(listed, func(a log.AbortedTransaction) bool {
				skipping[a.ProducerID] = skipping[a.ProducerID] || a.First <= h.LastOffset()
				return a.First <= h.LastOffset()
			})
			if h.IsControl() {
				skipping[h.ProducerID] = skipping[h.ProducerID] && !isAbortMarker(one)
			} else if h.NumRecords > 0 && (!h.IsTransactional() || !skipping[h.ProducerID]) {
				delivered = append(delivered, h.BaseOffset)
			}
		}
	}
	return delivered, nil
}

func isAbortMarker(control []byte) bool {
	for r, err := range batch.Records(control) {
		if err == nil && binary.BigEndian.Uint32(r.Key) == 0 { // version 0 and type 0
			return true
		}
	}
	return false
}

// checkRunning is checkCommitted for a log that has not been restarted since its last step.
func (r *run) checkRunning(p *part) error {
	if r.step == "stop" {
		return nil // it is closed
	}
	found, err := readAll(p.log, r.rngOf(r.cases), true)
	if err != nil {
		return err
	}
	return p.before.checkCommitted(p.log, found)
}
