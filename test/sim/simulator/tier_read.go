package simulator

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// tierRead is what a read_committed consumer has fetched of a range of offsets.
type tierRead struct {
	from, end ident.Offset
	records   map[ident.Offset]tierRecord
	// visible has the records that the consumer has returned.
	visible map[ident.Offset]bool
}

// consume reads a leader from an offset to its last stable one. It returns archive.ErrNotListed if the consumer would have to wait.
func (s *tierSim) consume(a *tierArchiver, from ident.Offset, d Dice) (tierRead, error) {
	p := a.replica
	read := tierRead{from, max(p.LastStableOffset(), from), map[ident.Offset]tierRecord{}, map[ident.Offset]bool{}}
	for from < read.end && s.failed == "" {
		f := exec.Fetch{MaxBytes: d.IntN(3000), MinOne: true, Fetch: replication.Fetch{
			Replica: ident.NoNode, BrokerEpoch: -1, LeaderEpoch: a.epoch, Offset: from, LastFetchedEpoch: ident.UnknownEpoch, ReadCommitted: true,
		}}
		result := p.Fetch(s.w.Now(), f)
		next, aborted := result.Records.Next, result.Aborted
		batches := s.bytesOf(result.Records)
		if result.Code != replication.None {
			s.fail("OneHistory: a fetch at offset %d fails with code %d", from, result.Code)
		}
		if result.Remote {
			history, known := a.History()
			if !known {
				return read, archive.ErrNotListed
			}
			var aborts []log.Abort
			var err error
			if batches, next, aborts, err = history.Read(context.Background(), layout.Selection{From: from, Below: result.Below, MaxBytes: f.MaxBytes, MinOne: true}); err != nil {
				return read, err
			}
			for _, t := range aborts {
				aborted = append(aborted, log.AbortedTransaction{ProducerID: t.ProducerID, First: t.First})
			}
			s.counts.RemoteReads, s.counts.RemoteAborts = s.counts.RemoteReads+1, s.counts.RemoteAborts+len(aborts)
		}
		s.must(read.add(batches, from, aborted))
		from = max(next, from+1)
	}
	return read, nil
}

// add filters one response as Kafka's consumer does.
func (r tierRead) add(batches []byte, from ident.Offset, aborted []log.AbortedTransaction) error {
	slices.SortFunc(aborted, func(a, b log.AbortedTransaction) int { return cmp.Compare(a.First, b.First) })
	skipping := map[int64]bool{}
	for len(batches) > 0 {
		one, rest, h, err := batch.Next(batches)
		if batches = rest; err != nil {
			return err
		}
		for ; len(aborted) > 0 && aborted[0].First <= h.LastOffset(); aborted = aborted[1:] {
			skipping[aborted[0].ProducerID] = true
		}
		for record, err := range batch.Records(one) {
			got := tierRecord{key: string(record.Key), value: string(record.Value), timestamp: record.Timestamp, producer: h.ProducerID}
			if h.IsControl() && err == nil {
				var marker batch.Marker
				marker, _, err = batch.ParseMarker(one, h)
				got.key, got.value, got.marker, got.commit = "", "", true, marker.Commit
				skipping[h.ProducerID] = skipping[h.ProducerID] && marker.Commit
			}
			if err != nil {
				return err
			} else if record.Offset >= from {
				r.records[record.Offset], r.visible[record.Offset] = got, !got.marker && !skipping[h.ProducerID]
			}
		}
	}
	return nil
}

// compare checks a read below an offset against a history. A compacted log may lack records, but must have the same table.
func (s *tierSim) compare(invariant string, read tierRead, end ident.Offset, branch tierBranch) {
	if int(end) > len(branch) {
		s.fail("%s: the log reaches offset %d, but its history ends at %d", invariant, end, len(branch))
		return
	}
	wantTable, gotTable := map[string]string{}, map[string]string{}
	for offset := read.from; offset < end; offset++ {
		if branch[offset] == nil {
			s.fail("%s: offset %d is back, although the leader had deleted it", invariant, offset)
			return
		}
		want := *branch[offset]
		got, found := read.records[offset]
		visible, decided := branch.visible(int(offset))
		if got.bytes = want.bytes; got != want && (found || !s.plan.traits[traitCompact]) {
			s.fail("%s: offset %d has %+v instead of %+v", invariant, offset, got, want)
		} else if found && decided && read.visible[offset] != visible && !s.model.doubtful[want.producer] {
			s.fail("ReadCommitted: the record of producer %d at offset %d is visible: %t", want.producer, offset, !visible)
		}
		if visible {
			wantTable[want.key] = want.value
		}
		if read.visible[offset] {
			gotTable[got.key] = got.value
		}
	}
	deleted := func(_, value string) bool { return value == "" }
	maps.DeleteFunc(wantTable, deleted)
	maps.DeleteFunc(gotTable, deleted)
	if s.plan.traits[traitCompact] && read.from == 0 && !maps.Equal(gotTable, wantTable) {
		s.fail("%s: below offset %d, the table is %v instead of %v", invariant, end, gotTable, wantTable)
	}
}

// checkLookups compares the searches by time in a random range of the bucket with the history.
func (s *tierSim) checkLookups(h archive.History, branch tierBranch, start ident.Offset, d Dice) {
	start = max(start, h.Start)
	if start >= h.End || s.plan.traits[traitCompact] || s.failed != "" {
		return
	}
	from := start + ident.Offset(d.IntN(2)*d.IntN(int(h.End-start)))
	below := h.End - ident.Offset(d.IntN(2)*d.IntN(int(h.End-from)))
	timestamp := branch[from+ident.Offset(d.IntN(int(below-from)))].timestamp + d.Int64N(3) - 1
	first, largest := ident.UnknownOffset, from
	for offset := from; offset < below; offset++ {
		if first < 0 && branch[offset].timestamp >= timestamp {
			first = offset
		}
		if branch[offset].timestamp > branch[largest].timestamp {
			largest = offset
		}
	}
	s.counts.Lookups++
	found, ok, err := h.OffsetForTimestamp(context.Background(), timestamp, from, below, nil)
	if ok != (first >= 0) || ok && found.Offset != first {
		s.fail("Lookups: from %d to %d, the first record at %d is %+v (%t, %v) instead of offset %d", from, below, timestamp, found, ok, err, first)
	}
	found, ok, maxErr := h.MaxTimestamp(context.Background(), 0, from, below, nil)
	if !ok || found.Offset != largest {
		s.fail("Lookups: from %d to %d, the latest record is %+v (%t, %v) instead of offset %d", from, below, found, ok, maxErr, largest)
	}
	s.must(errors.Join(err, maxErr))
}

// localRecord returns the record of a batch that has only one.
func (s *tierSim) localRecord(p *exec.Partition, offset ident.Offset) *tierRecord {
	chunk, err := p.Log().Read(offset, 1, offset+1, true)
	s.must(err)
	raw := s.bytesOf(chunk)
	read := tierRead{records: map[ident.Offset]tierRecord{}, visible: map[ident.Offset]bool{}}
	s.must(read.add(raw, offset, nil))
	record := read.records[offset]
	record.bytes = int64(len(raw))
	return &record
}
