package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxAborts limits the abort markers in one object, so that they fit its index.
const maxAborts = 100_000

// smallObjectRatio determines the size below which the last object is uploaded again together with the next records: 256 KiB by
// default. Otherwise a slow partition would get a tiny object at every backup.
const smallObjectRatio = 512

// round is the part of the log that one commit adds. Its chunk keeps the segments readable, so compaction and retention do not
// change it.
type round struct {
	// kept are the extents that precede it, and from is where they end.
	kept   []layout.Extent
	from   ident.Offset
	log    *log.Log
	chunk  log.Chunk
	aborts []log.Abort
	epochs []epoch.Entry
	// gaps is set if compaction may have removed batches.
	gaps bool
	// replacement is set if the round replaces lost or outdated objects, even though it may add no record.
	replacement bool
	// state is that of the log when the chunk was read.
	state exec.ArchiveState
	open  openTransactions
}

// upload replaces objects or adds the next records, if that is due.
func (a *Archiver) upload(ctx context.Context, now Time, p Policy) error {
	s, l, err := a.state()
	if err != nil {
		return err
	}
	from, due := a.schedule.replacementDue(now, p, s, a.manifest)
	if !due {
		return a.uploadRound(ctx, now, p, round{kept: a.manifest.Extents, from: a.manifest.End})
	}
	var kept layout.Manifest
	if from > max(s.Start, a.manifest.Start) {
		if kept, err = a.cutEnd(ctx, *a.manifest, from); err != nil {
			return err
		}
		if i := len(kept.Extents) - 1; kept.Extents[i].IsPage() { // Retention must not count its local part twice.
			local := l.BytesFrom(from) - l.BytesFrom(a.manifest.Extents[i].End)
			kept.Extents[i].Bytes = max(kept.Extents[i].Bytes-local, 1)
		}
	}
	err = a.uploadRound(ctx, now, p, round{kept: kept.Extents, from: from, replacement: true})
	if errors.Is(err, log.ErrCorrupt) {
		a.o.Warn(fmt.Sprintf("failed to upload the records from offset %d again: %v", from, err))
		a.schedule.replaceAt = now.Monotonic.Add(recheckInterval)
		return nil
	}
	return err
}

func (a *Archiver) uploadRound(ctx context.Context, now Time, p Policy, planned round) error {
	r, err := a.beginRound(now, p, planned)
	if r == nil || err != nil {
		return err
	}
	defer r.chunk.Release()
	a.schedule.lastUpload = now.Monotonic
	m, err := a.putRound(ctx, now, r)
	if err == nil {
		_, _, err = a.state() // After a truncation, the chunk may have held other records.
	}
	if err != nil {
		a.sweepSoon(now)
		return err
	}
	replaced := slices.DeleteFunc(slices.Clone(a.manifest.Extents), func(e layout.Extent) bool {
		return len(r.kept) > 0 && e.Base < r.from
	})
	if r.replacement || slices.ContainsFunc(replaced, layout.Extent.IsPage) {
		a.sweepSoon(now)
	}
	if r.replacement && m.Tiered { // A running restore may have borrowed the old objects.
		m.DeletedByForeign = m.RecentlyDeletedByForeign(now.passedMillis())
		m.KeepUntilMs = max(m.KeepUntilMs, now.WallMillis+sweepInterval.Milliseconds())
		replaced = nil
	}
	return a.commit(ctx, now, m, replaced)
}

// putRound uploads a round, and returns the manifest that lists it.
func (a *Archiver) putRound(ctx context.Context, now Time, r *round) (*layout.Manifest, error) {
	m := *a.manifest
	if r.chunk.Bytes == 0 || r.chunk.Next < m.End || r.chunk.Next == m.End && !r.replacement {
		return nil, corruptAt(r.chunk.Next, "a read has ended before the records to upload")
	}
	r.open = openTransactions{}
	if r.state.TombstonesRemovedBelow <= m.End { // Otherwise compaction may have removed their markers.
		open, err := a.history(&m).openAtEnd(ctx)
		if err != nil {
			return nil, err
		}
		for _, t := range open {
			r.open[t.ProducerID] = t
		}
	}
	objects, err := a.putObjects(ctx, now, r)
	if err != nil {
		return nil, err
	}
	// The replica may have lost the earlier epochs.
	epochs := slices.Concat(m.Epochs, tierlog.Between(r.epochs, m.End, r.chunk.Next))
	if r.replacement && r.from < m.Start {
		m.Start, epochs = r.from, r.epochs
	}
	if len(r.kept) == 0 {
		m.Start, m.BorrowedBelow, m.CompactedBelow = max(m.Start, r.from), 0, min(r.state.CompactedBelow, r.state.End)
	}
	if r.state.Compacted {
		m.CompactedBelow = 0
	}
	m.Extents, m.End = slices.Concat(r.kept, objects), objects[len(objects)-1].End
	m.Epochs = tierlog.Between(epochs, m.Start, m.End)
	m.Open = r.open.decide(r.aborts, m.End)
	m.Missing = m.Missing.Within(m.Start, r.from)
	return &m, a.fold(ctx, &m)
}

// beginRound returns nil if there is nothing to upload.
func (a *Archiver) beginRound(now Time, p Policy, next round) (r *round, err error) {
	m := a.manifest
	err = a.o.Replica(func(replica exec.Archive) (err error) {
		s, l := replica.State(), replica.Log()
		_, replace := a.schedule.replacementDue(now, p, s, m)
		changed := s.EpochStart != a.epochStart || next.from < s.LocalStart || replace != next.replacement
		if changed || !a.schedule.due(now, p, s, m) {
			return nil
		}
		defer func() { l.Suspect(err) }()
		next.log, next.state, next.epochs, next.gaps = l, s, replica.Epochs(), l.MayHaveGaps()
		maxBytes, abortLimit, below := int(a.o.ObjectBytes), maxAborts, s.Stable
		if !next.replacement && !a.schedule.goal.complete {
			below = min(below, s.Sealed)
		}
		// A round that ends below minEnd would drop uploaded records, or could lack a key whose newer record comes later.
		start, minEnd := max(s.Start, m.Start), max(m.End, s.CompactedBelow)
		switch n := len(m.Extents); {
		case s.Start == s.LocalStart && mustReplace(m, s, l, a.o.ObjectBytes):
			next.kept, next.from = nil, start
			fallthrough
		case next.replacement, minEnd > m.End:
			maxBytes, abortLimit, below = math.MaxInt, math.MaxInt32, s.Stable
		case s.Compacted:
			maxBytes, below = math.MaxInt, s.Stable
		case n > 0 && isSmall(m, m.Extents[n-1], a.o.ObjectBytes) && m.Extents[n-1].Base >= max(s.LocalStart, s.TombstonesRemovedBelow) &&
			l.BytesFrom(m.End) < a.o.ObjectBytes/2 && checkIntact(l, m.Extents[n-1].Base, m.End) == nil:
			next.kept, next.from = m.Extents[:n-1], m.Extents[n-1].Base
		}
		if err := checkIntact(l, next.from, minEnd); err != nil {
			return err
		}
		if next.aborts, below, err = l.Aborts(next.from, below, abortLimit); err != nil {
			return err
		}
		if !next.replacement {
			if empty, err := isEmpty(l, m.End, below); err != nil {
				return err
			} else if empty {
				a.schedule.foundGap(now, m.End, below)
				return nil
			}
		}
		if next.chunk, err = readAcrossStrayBytes(l, next.from, maxBytes, below); err == nil {
			r = &next
		}
		return err
	})
	return r, err
}

// readAcrossStrayBytes is Log.Read, but continues after corrupt bytes that lie between consecutive batches. They stand for no record,
// so checkIntact does not report them.
func readAcrossStrayBytes(l *log.Log, from ident.Offset, maxBytes int, below ident.Offset) (log.Chunk, error) {
	chunk := log.Chunk{First: from, Next: from}
	for chunk.Bytes == 0 || chunk.Bytes < maxBytes && checkIntact(l, chunk.Next, chunk.Next+1) == nil {
		part, err := l.Read(chunk.Next, maxBytes-chunk.Bytes, below, chunk.Bytes == 0)
		if err != nil {
			chunk.Release()
			return log.Chunk{}, err
		}
		if part.Bytes == 0 {
			break
		}
		if chunk.Bytes == 0 {
			chunk.First = part.First
		}
		chunk.Ranges, chunk.Next, chunk.Bytes = append(chunk.Ranges, part.Ranges...), part.Next, chunk.Bytes+part.Bytes
	}
	return chunk, nil
}

// checkIntact fails if a range has known corruption, at which a read would stop without an error.
func checkIntact(l *log.Log, from, below ident.Offset) error {
	for _, d := range l.Damage() {
		if first := max(from, d.From); first < min(below, d.To) {
			return corruptAt(first, "the records are marked as corrupt")
		}
	}
	return nil
}

// isEmpty reports whether a range has no batch, not even a corrupt one.
func isEmpty(l *log.Log, from, below ident.Offset) (bool, error) {
	chunk, err := l.Read(from, 1, below, true)
	defer chunk.Release()
	if err != nil || chunk.Bytes > 0 {
		return false, err
	}
	err = checkIntact(l, from, below)
	return err == nil, err
}

func isSmall(m *layout.Manifest, e layout.Extent, objectBytes int64) bool {
	return !e.IsPage() && !m.Borrows(e) && e.Bytes < objectBytes/smallObjectRatio
}

// mustReplace reports whether to upload a compacted log again from its start. The objects keep the records that compaction
// removes. That is correct while they also get every tombstone, and affordable while they are not much larger than the log.
// A corrupt log does not replace them to save space.
func mustReplace(m *layout.Manifest, s exec.ArchiveState, l *log.Log, objectBytes int64) bool {
	return lacksTombstones(m, s) || s.Compacted && !l.Damaged() && m.Bytes() > 2*l.Size()+objectBytes/8
}

// lacksTombstones reports whether the objects may have values whose tombstones they will never get.
func lacksTombstones(m *layout.Manifest, s exec.ArchiveState) bool {
	return s.TombstonesRemovedBelow > m.End && m.End > m.Start
}

// putObjects uploads a round. It reads the records twice, first to verify and index them, so it needs no buffer for an object.
func (a *Archiver) putObjects(ctx context.Context, now Time, r *round) (objects []layout.Extent, err error) {
	defer func() {
		if corrupt, ok := asCorrupt(err); ok {
			_ = a.o.Replica(func(replica exec.Archive) error { replica.Log().SuspectOffset(corrupt.offset); return nil })
		}
	}()
	job := a.job(ctx)
	trusted, err := r.log.HeadersHaveTimestamps(r.from, r.chunk.Next, job)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", corruptAt(r.from, "a batch's timestamps cannot be read"), err)
	}
	scanner := newScanner(r, trusted, job)
	for base := r.from; scanner.more(); {
		start, firstOpen := scanner.position, r.open.first()
		blocks, err := scanner.object(a.o.ObjectBytes)
		if err != nil {
			return nil, err
		}
		e := layout.Extent{
			Name: a.name(base, layout.Records), Base: base, End: blocks[len(blocks)-1].End, Bytes: scanner.position - start, MaxTimestamp: -1, UploadedMs: now.WallMillis,
		}
		e.LowerTransactionsFrom(firstOpen)
		e.LowerTransactionsFrom(scanner.firstTransactional)
		if old := a.manifest; len(r.kept) > 0 && base < old.End { // r.open lacks those that end below old.End.
			e.LowerTransactionsFrom(old.Extents[layout.Find(old.Extents, base)].TransactionsFrom)
		}
		for _, b := range blocks {
			e.MaxTimestamp = max(e.MaxTimestamp, b.MaxTimestamp)
		}
		index := (&layout.Index{Blocks: blocks, Aborts: layout.Overlapping(r.aborts, e.Base, e.End)}).Encode(e.Name)
		if e.IndexBytes = int64(len(index)); e.IndexBytes > layout.MaxIndexBytes {
			return nil, fmt.Errorf("%w: too many aborted transactions overlap the offsets from %d to %d", errUnusable, e.Base, e.End-1)
		}
		if err := a.o.Stores.Own.Put(ctx, e.Key(), scanner.body(start, e.Bytes, index), e.Bytes+e.IndexBytes); err != nil {
			return nil, err
		}
		objects, base = append(objects, e), e.End
	}
	return objects, nil
}

// fold moves objects into pages, so that a manifest stays small. The oldest ones stay in it, for retention.
func (a *Archiver) fold(ctx context.Context, m *layout.Manifest) error {
	first := len(m.Extents)
	for first > layout.PageExtents && !m.Extents[first-1].IsPage() {
		first--
	}
	for ; len(m.Extents)-first > layout.PageExtents; first++ {
		objects := m.Extents[first : first+layout.PageExtents]
		page, content := layout.Fold(a.name(objects[0].Base, layout.Page), objects)
		if err := put(ctx, a.o.Stores.Own, page.Key(), content); err != nil {
			return err
		}
		m.Extents = slices.Replace(m.Extents, first, first+layout.PageExtents, page)
	}
	if len(m.Extents) > layout.MaxExtents-layout.PageExtents {
		return fmt.Errorf("%w: the partition has reached the limit of about a million objects; lower its retention", errUnusable)
	}
	return nil
}
