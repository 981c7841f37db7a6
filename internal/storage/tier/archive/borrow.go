package archive

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
)

// blockage is why the next borrowed object cannot be copied. It has its own pause, so that it does not delay uploads.
type blockage struct {
	err     error
	retryAt ident.Instant
}

// borrow returns a manifest that refers to the source's objects, so that a tiered partition serves at once. It copies
// the pages and the last object first, because a live source soon replaces those.
func (a *Archiver) borrow(ctx context.Context, p Policy) (*layout.Manifest, error) {
	source, err := a.source(ctx, p)
	if err != nil {
		return nil, err
	} else if source.Manifest == nil {
		return nil, a.recordSkipped(ctx, allOffsets)
	}
	m := *source.Manifest
	m.BorrowedBelow, m.KeepUntilMs, m.Superseded, m.Sweep = m.End, 0, "", 0
	for i, e := range m.Extents {
		if !e.IsPage() && i < len(m.Extents)-1 {
			continue
		}
		copyErr := a.copyVerified(ctx, e, source.Start)
		// An invalid object is left to copyBorrowed.
		if err := unlessReplaced(ctx, source, e, copyErr, func(error) error { return nil }); err != nil {
			return nil, err
		}
		if !e.IsPage() && copyErr == nil {
			m.BorrowedBelow = e.Base
		}
	}
	return &m, nil
}

func (a *Archiver) copyDue(now Time) bool {
	return a.manifest.BorrowedBelow > a.manifest.Start && now.Monotonic >= a.blocked.retryAt
}

// copyBorrowed copies the newest object that is still in the source. The oldest may expire before their turn.
// BorrowedBelow passes an object only once it is verified and copied, or its loss is recorded.
func (a *Archiver) copyBorrowed(ctx context.Context, now Time, p Policy) error {
	if !a.copyDue(now) {
		return nil
	}
	e, err := a.nextBorrowed(ctx)
	if err == nil {
		err = a.copyVerified(ctx, e, a.manifest.Start)
	}
	if errors.Is(err, layout.ErrInvalid) {
		notifyInvalid(a.o.InvalidInSource, err)
		err = a.skipBorrowed(ctx, p, e, err)
	}
	if errors.Is(err, errSourceInvalid) {
		a.blocked = blockage{err, now.Monotonic.Add(maxBackoff)}
		return nil
	} else if err != nil {
		return err
	}
	a.blocked = blockage{}
	m := *a.manifest
	m.BorrowedBelow = e.Base
	if m.BorrowedBelow <= m.Start { // The sweep establishes what the own bucket lacks in the end.
		a.sweepAt = now.Monotonic
	}
	return a.commit(ctx, now, &m, nil)
}

// nextBorrowed returns the newest borrowed object, or with an error the page that lists it.
func (a *Archiver) nextBorrowed(ctx context.Context) (layout.Extent, error) {
	h := a.history(a.manifest)
	e := h.Extents[layout.Find(h.Extents, h.BorrowedBelow-1)]
	objects, err := h.objects(ctx, e)
	if errors.Is(err, layout.ErrInvalid) { // The page may be back in the source.
		if err = a.copyVerified(ctx, e, a.manifest.Start); err == nil {
			objects, err = h.objects(ctx, e)
		}
	}
	if err != nil {
		return e, err
	}
	return objects[layout.Find(objects, h.BorrowedBelow-1)], nil
}

// skipBorrowed returns nil once it has recorded the loss of an invalid object. That needs no consent if a live source
// has deleted the records, because they cannot return.
func (a *Archiver) skipBorrowed(ctx context.Context, p Policy, e layout.Extent, cause error) error {
	h := a.history(a.manifest)
	source, _, err := Latest(ctx, h.Source)
	switch {
	case err != nil && !errors.Is(err, layout.ErrInvalid):
		return err
	case source != nil && source.Start >= e.End:
		if err := a.recordSkipped(ctx, layout.Range{From: h.Start, Below: e.End}); err != nil {
			return err
		}
		return a.o.Replica(func(r exec.Archive) error { r.DeleteBelow(e.End); return nil })
	case !p.SkipInvalid:
		return a.refusal(cause, a.absent.with(ctx, h, h.Source, e.Range()).Within(h.Start, h.BorrowedBelow)...)
	}
	// The intact blocks of a corrupt object stay readable.
	if err := a.copyObject(ctx, e); err != nil && !errors.Is(err, layout.ErrInvalid) {
		return err
	}
	a.Suspect(cause)
	return a.recordSkipped(ctx, layout.Range{From: max(e.Base, h.Start), Below: e.End})
}

// absences saves a restore that waits for an object from listing the whole partition at each attempt.
type absences struct {
	awaited layout.Range
	all     layout.Ranges
}

// with returns the awaited range, and the others that were absent when the restore began to wait for it.
func (a *absences) with(ctx context.Context, h History, store objstore.Store, awaited layout.Range) layout.Ranges {
	if awaited != a.awaited {
		*a = absences{awaited, append(h.absent(ctx, store), awaited)}
	}
	return a.all
}

// absent returns the offsets whose objects a store does not list, so that a message can name more than the first
// loss. It omits what it cannot determine.
func (h History) absent(ctx context.Context, store objstore.Store) (ranges layout.Ranges) {
	keys, err := objstore.Keys(ctx, store, layout.DataDir)
	if err != nil {
		return nil
	}
	for _, e := range h.Extents {
		objects, err := h.objects(ctx, e)
		if errors.Is(err, layout.ErrInvalid) {
			ranges = append(ranges, e.Range())
		}
		for _, object := range objects {
			if _, found := slices.BinarySearch(keys, object.Key()); !found {
				ranges = append(ranges, object.Range())
			}
		}
	}
	return ranges
}

func (a *Archiver) copyVerified(ctx context.Context, e layout.Extent, start ident.Offset) error {
	if a.o.Stores.Source == nil {
		return errNoSource
	}
	source := History{&layout.Manifest{Start: start}, a.sourceStores()}
	if err := source.Verify(ctx, e); err != nil {
		return err
	}
	return a.copyObject(ctx, e)
}

// Verify checks the checksums of a page, or of an object's index and listed blocks. It skips the blocks below the
// manifest's start, which nothing reads and no leader can upload again.
func (h History) Verify(ctx context.Context, e layout.Extent) error {
	if e.IsPage() {
		_, err := h.Page(ctx, e)
		return err
	}
	if e.End <= h.Start { // A page still lists it.
		return nil
	}
	index, err := h.Index(ctx, e)
	if err != nil {
		return err
	}
	return h.verifyBlocks(ctx, e, index.Blocks[index.Find(h.Start):index.Find(e.End-1)+1])
}

// verifyBlocks checks the checksums of consecutive blocks of an object, with 1 request.
func (h History) verifyBlocks(ctx context.Context, e layout.Extent, blocks []layout.Block) error {
	r, err := h.OpenBlocks(ctx, e, blocks)
	if err != nil {
		return err
	}
	defer r.Close()
	var data []byte
	for _, block := range blocks {
		if err := h.CheckSize(e, block); err != nil {
			return err
		}
		data = slices.Grow(data[:0], int(block.Bytes))[:block.Bytes]
		if err := r.Next(block, data); err != nil {
			return err
		}
	}
	return nil
}

func (a *Archiver) copyObject(ctx context.Context, e layout.Extent) error {
	stores := a.o.Stores
	if e.IsPage() {
		content, err := objstore.Read(ctx, stores.Source, e.Key(), layout.MaxPageBytes)
		if err != nil {
			return about(e, err)
		}
		return put(ctx, stores.Own, e.Key(), content)
	}
	body := &stream{size: e.Bytes + e.IndexBytes, open: func(position int64) (io.ReadCloser, error) { return stores.Source.Get(ctx, e.Key(), position, -1) }}
	err := objstore.PutImmutable(ctx, stores.Own, e.Key(), body, body.size)
	if readErr := body.close(); err != nil && readErr != nil {
		return about(e, readErr)
	}
	return err
}
