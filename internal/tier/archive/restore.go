package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/internal/tier/layout"
	"github.com/highwater-io/highwater/internal/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
)

// RestoredEndKey holds an offset up to which a partition is restored, in decimal.
const RestoredEndKey = "restored-end"

var (
	errNoSource      = errors.New("the records are still in the source of the restore, which is no longer configured; put it back")
	errSourceInvalid = errors.New("the backup is incomplete or corrupt")
)

// Restore describes the restore of a partition. The source can be a live cluster, whose objects come and go.
type Restore struct {
	// FirstEpoch is above every leader epoch of the source.
	FirstEpoch ident.Epoch
	// SkipInvalid consents to the loss of the records in missing or corrupt objects.
	SkipInvalid bool
	// Rewrite, unless nil, returns what to append in place of downloaded batches, which it may change.
	Rewrite func(ctx context.Context, batches []byte) ([]byte, error)
}

// RestoredEnd returns an offset that a restored partition reaches at least. The first caller fixes it, and the partition's leader
// reads the source's manifest only afterwards. So it holds whether the partition is restored before or after the call.
func RestoredEnd(ctx context.Context, stores Stores) (ident.Offset, error) {
	if stores.Source == nil {
		return 0, errNoSource
	}
	data, err := readAll(ctx, stores.Own, RestoredEndKey, 20)
	if err == nil {
		end, _ := strconv.ParseUint(string(data), 10, 63) // 0 is a valid bound.
		return ident.Offset(end), nil
	} else if !errors.Is(err, objstore.ErrNotFound) {
		return 0, err
	}
	var end ident.Offset
	if m, _, err := Latest(ctx, stores.Source); m != nil {
		end = m.End
	} else if err != nil && !errors.Is(err, layout.ErrInvalid) {
		return 0, err
	}
	if err = stores.Own.Create(ctx, RestoredEndKey, strconv.AppendInt(nil, int64(end), 10)); errors.Is(err, objstore.ErrExists) {
		return 0, errOvertaken
	}
	return end, err
}

// source returns the partition in the source. Its manifest is nil if the restore may skip the partition, and has to.
func (a *Archiver) source(ctx context.Context, r *Restore) (h History, err error) {
	if _, err := RestoredEnd(ctx, a.o.Stores); err != nil {
		return h, err
	}
	h.Stores = Stores{Own: a.o.Stores.Source, MaxBlockBytes: a.o.Stores.MaxBlockBytes}
	h.Manifest, _, err = Latest(ctx, h.Own)
	switch {
	case errors.Is(err, layout.ErrInvalid):
		return h, a.tolerate(r, err)
	case err != nil:
		return h, err
	case h.Manifest == nil: // Even an empty partition has one, from its first second on.
		return h, a.tolerate(r, errors.New("the partition has no manifest"))
	case h.BorrowedBelow > h.Start:
		return h, fmt.Errorf("%w: its own restore has not finished; restore from the earlier source", errSourceInvalid)
	case h.LeaderEpoch >= r.FirstEpoch:
		return h, fmt.Errorf("%w: its leader epoch %d is far beyond that in its metadata", errSourceInvalid, h.LeaderEpoch)
	}
	return h, nil
}

// tolerate decides on an invalid object of the source.
func (a *Archiver) tolerate(r *Restore, err error) error {
	if !r.SkipInvalid {
		return fmt.Errorf("%w: %w; repair the object, or set the topic's unclean.leader.election.enable to restore the other records", errSourceInvalid, err)
	}
	a.o.Warn("skipping records of the backup: " + err.Error())
	return nil
}

// unlessReplaced returns errOvertaken for an object that a live source no longer lists, and otherwise the result of damaged.
func unlessReplaced(ctx context.Context, source History, e layout.Extent, err error, damaged func(error) error) error {
	if !errors.Is(err, layout.ErrInvalid) {
		return err
	}
	// If the latest manifest or its page is invalid, the next attempt reports that.
	if listed, listErr := stillListed(ctx, source.Stores, e); listErr != nil && !errors.Is(listErr, layout.ErrInvalid) {
		return listErr
	} else if !listed {
		return errOvertaken
	}
	return damaged(err)
}

// stillListed reports whether the latest manifest refers to an object or a page.
func stillListed(ctx context.Context, stores Stores, e layout.Extent) (bool, error) {
	m, _, err := Latest(ctx, stores.Own)
	if m == nil {
		return false, err
	}
	i := layout.Find(m.Extents, e.Base)
	if i == len(m.Extents) {
		return false, nil
	} else if m.Extents[i].Name == e.Name {
		return true, nil
	}
	objects, err := History{m, stores}.objects(ctx, m.Extents[i])
	return slices.ContainsFunc(objects, func(o layout.Extent) bool { return o.Name == e.Name }), err
}

// borrow returns a manifest that refers to the source's objects, so that a tiered partition serves at once. It copies the pages
// and the last object first, because a live source soon replaces those.
func (a *Archiver) borrow(ctx context.Context, r *Restore) (*layout.Manifest, error) {
	source, err := a.source(ctx, r)
	if err != nil || source.Manifest == nil {
		return nil, err
	}
	m := *source.Manifest
	m.BorrowedBelow, m.KeepUntilMs, m.Superseded = m.End, 0, ""
	for i, e := range m.Extents {
		if !e.IsPage() && i < len(m.Extents)-1 {
			continue
		}
		// Reads of a damaged object fail later, as they did in the source.
		if err := unlessReplaced(ctx, source, e, a.copyObject(ctx, e), func(error) error { return nil }); err != nil {
			return nil, err
		}
		if !e.IsPage() {
			m.BorrowedBelow = e.Base
		}
	}
	return &m, nil
}

// copyBorrowed copies the newest objects that are still in the source. The oldest may expire before their turn.
func (a *Archiver) copyBorrowed(ctx context.Context, now Time, _ Policy) error {
	m := *a.manifest
	if m.BorrowedBelow <= m.Start {
		return nil
	}
	e := m.Extents[layout.Find(m.Extents, m.BorrowedBelow-1)]
	objects, err := a.history(&m).objects(ctx, e)
	if err == nil {
		e = objects[layout.Find(objects, m.BorrowedBelow-1)]
		err = a.copyObject(ctx, e)
	}
	if errors.Is(err, layout.ErrInvalid) {
		a.o.Warn("reads of these records will fail, because the source of the restore has lost or deleted them: " + err.Error())
	} else if err != nil {
		return err
	}
	m.BorrowedBelow = e.Base
	return a.commit(ctx, now, &m, nil)
}

func (a *Archiver) copyObject(ctx context.Context, e layout.Extent) error {
	stores := a.o.Stores
	if stores.Source == nil {
		return errNoSource
	}
	if e.IsPage() {
		content, err := readAll(ctx, stores.Source, e.Key(), layout.MaxPageBytes)
		if err != nil {
			return about(e, err)
		}
		return put(ctx, stores.Own, e.Key(), content)
	}
	body := &stream{size: e.Bytes + e.IndexBytes, open: func(position int64) (io.ReadCloser, error) { return stores.Source.Get(ctx, e.Key(), position, -1) }}
	err := stores.Own.Put(ctx, e.Key(), body, body.size)
	if readErr := body.close(); err != nil && readErr != nil {
		return about(e, readErr)
	}
	return err
}
