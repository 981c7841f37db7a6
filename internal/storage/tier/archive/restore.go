package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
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
	// Rewrite, unless nil, returns what to append in place of downloaded batches, which it may change.
	Rewrite func(ctx context.Context, batches []byte) ([]byte, error)
}

// allOffsets stands for the records of a lost manifest.
var allOffsets = layout.Range{Below: math.MaxInt64}

// IsWholePartition reports whether a skipped range stands for a partition without a valid manifest.
func IsWholePartition(r layout.Range) bool { return r == allOffsets }

// Describe names ranges of a partition for a message, as in "orders-0 offsets 100-199".
func Describe(topic string, index int32, ranges ...layout.Range) string {
	var names []string
	for _, r := range ranges {
		offsets := layout.Ranges{r}.String()
		if r == allOffsets {
			offsets = "all offsets"
		}
		names = append(names, fmt.Sprintf("%s-%d %s", topic, index, offsets))
	}
	return nodeapi.JoinRanges(names)
}

// RestoredEnd returns an offset that a restored partition reaches at least. The first caller fixes it, and the partition's leader
// reads the source's manifest only afterwards. So it holds whether the partition is restored before or after the call.
//
// Without a valid manifest in the source, it is 0 if the partition may be empty, and otherwise an error that wraps
// layout.ErrInvalid: the manifest may still return, and the partition's groups must not have been reset by then.
func RestoredEnd(ctx context.Context, stores Stores, mayBeEmpty bool) (ident.Offset, error) {
	if stores.Source == nil {
		return 0, errNoSource
	}
	data, err := objstore.Read(ctx, stores.Own, RestoredEndKey, 20)
	if err == nil {
		end, _ := strconv.ParseUint(string(data), 10, 63) // 0 is a valid bound.
		return ident.Offset(end), nil
	} else if !errors.Is(err, objstore.ErrNotFound) {
		return 0, err
	}
	var end ident.Offset
	if m, err := requireManifest(ctx, stores.Source); err == nil {
		end = m.End
	} else if !mayBeEmpty || !errors.Is(err, layout.ErrInvalid) {
		return 0, err
	}
	if err = stores.Own.Create(ctx, RestoredEndKey, strconv.AppendInt(nil, int64(end), 10)); errors.Is(err, objstore.ErrExists) {
		return 0, ErrOvertaken
	}
	return end, err
}

// requireManifest is Latest for a source, in which even an empty partition has a manifest from its first second on.
func requireManifest(ctx context.Context, store objstore.Store) (*layout.Manifest, error) {
	m, _, err := Latest(ctx, store)
	if m == nil && err == nil {
		err = fmt.Errorf("%w: the partition has no manifest", layout.ErrInvalid)
	}
	return m, err
}

func (a *Archiver) sourceStores() Stores {
	return Stores{Own: a.o.Stores.Source, MaxBlockBytes: a.o.Stores.MaxBlockBytes}
}

// source returns the partition in the source. Its manifest is nil if the restore may skip the partition, and has to.
func (a *Archiver) source(ctx context.Context, p Policy) (h History, err error) {
	h.Stores = a.sourceStores()
	if _, err = RestoredEnd(ctx, a.o.Stores, p.SkipInvalid); err == nil {
		h.Manifest, err = requireManifest(ctx, h.Own)
	}
	switch {
	case errors.Is(err, layout.ErrInvalid) && p.SkipInvalid:
	case errors.Is(err, layout.ErrInvalid):
		return h, a.refusal(err, allOffsets)
	case err != nil:
		return h, err
	case h.BorrowedBelow > h.Start:
		return h, fmt.Errorf("%w: its own restore has not finished; restore from the earlier source", errSourceInvalid)
	case h.LeaderEpoch >= p.Restore.FirstEpoch:
		return h, fmt.Errorf("%w: its leader epoch %d is far beyond that in its metadata", errSourceInvalid, h.LeaderEpoch)
	}
	return h, nil
}

// refusalError reports records that the source lacks, and that the restore may not skip.
type refusalError struct {
	error
	ranges layout.Ranges
}

func (e refusalError) Unwrap() error { return errSourceInvalid }

func (a *Archiver) refusal(cause error, ranges ...layout.Range) error {
	return refusalError{fmt.Errorf("the backup lacks %s (%w); put the objects back, "+
		"or accept the loss by setting the topic's unclean.leader.election.enable",
		Describe(a.o.Topic, a.o.Index, ranges...), cause), ranges}
}

// recordSkipped must succeed before the restore continues without some records.
func (a *Archiver) recordSkipped(ctx context.Context, ranges ...layout.Range) error {
	for _, r := range ranges {
		a.o.Warn("the restore continues without " + Describe(a.o.Topic, a.o.Index, r))
		if err := a.o.Skipped(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// describeRestore adds the records that a restore is waiting for.
func (a *Archiver) describeRestore(s *Status) {
	if refused, ok := errors.AsType[refusalError](errors.Join(a.schedule.err, a.blocked.err)); ok && s.Restoring {
		s.Missing = refused.ranges
		s.Problem = nodeapi.TieringProblem{Reason: nodeapi.BackupInvalid, Message: refused.Error()}
		s.OverdueAt = a.schedule.firstSeen
	}
}

// unlessReplaced returns ErrOvertaken for an object that a live source no longer lists, and otherwise the result of damaged.
func unlessReplaced(ctx context.Context, source History, e layout.Extent, err error, damaged func(error) error) error {
	if !errors.Is(err, layout.ErrInvalid) {
		return err
	}
	// If the latest manifest or its page is invalid, the next attempt reports that.
	if listed, listErr := stillListed(ctx, source.Stores, e); listErr != nil && !errors.Is(listErr, layout.ErrInvalid) {
		return listErr
	} else if !listed {
		return ErrOvertaken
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
