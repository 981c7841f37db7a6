package points

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/numbered"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	catalogDir   = "points/"
	catalogMagic = "highwater-points 1"
	// maxCatalogElements is well above the fields of the points that thinning leaves.
	maxCatalogElements = 100_000
	// loadAttempts covers a catalog that is replaced between its listing and its read.
	loadAttempts = 3
)

// ErrNotInBackup reports that no restore point matches. Retrying helps only if the request changes.
var ErrNotInBackup = errors.New("not in the backup")

// Point is an entry of the catalog. The JSON of its embedded summary is thus a stored format too.
type Point struct {
	nodeapi.RestorePoint
	KeepMs int64 `json:"keepMs"`
	// RetiredAtMs is when it was thinned or expired. It is no longer offered, but stays whole for running restores.
	RetiredAtMs int64 `json:"retiredAtMs,omitempty"`
}

// Catalog lists the restore points, the oldest first. Its zero value is that of a backup without any.
type Catalog struct {
	Points []Point `json:"points,omitempty"`
	// Erasures has at most 1 entry for a topic.
	Erasures []marks.Erasure `json:"erasures,omitempty"`
	// Fulfilled is the last request for which a point was created.
	Fulfilled marks.BackupRequest `json:"fulfilled,omitzero"`
	// Stopped is set while the cluster creates no points, so that its current backup can be far newer than the last.
	Stopped bool `json:"stopped,omitempty"`
	// Repin makes the next point write all of its pins, because one that it would share is lost.
	Repin bool `json:"repin,omitempty"`

	head numbered.Head
	// rebuilt is set until a catalog that was lost has been written again.
	rebuilt bool
}

// Load returns the current catalog. It rebuilds a missing or corrupt one from the indexes, because the points would
// otherwise count as garbage.
func Load(ctx context.Context, store objstore.Store) (c Catalog, err error) {
	for range loadAttempts {
		if c, err = load(ctx, store); !errors.Is(err, numbered.ErrOvertaken) {
			break
		}
	}
	if err != nil {
		return Catalog{}, fmt.Errorf("read the list of restore points: %w", err)
	}
	return c, nil
}

func load(ctx context.Context, store objstore.Store) (Catalog, error) {
	data, head, err := numbered.Latest(ctx, objstore.WithPrefix(store, catalogDir))
	if err != nil {
		return Catalog{}, err
	}
	c, err := layout.Unseal[Catalog](catalogMagic, data, maxCatalogElements)
	switch {
	case err == nil && !slices.ContainsFunc(c.Points, Point.malformed):
		c.head = head
		return c, nil
	case layout.IsLaterVersion(catalogMagic, data):
		return Catalog{}, err
	}
	return rebuild(ctx, store, head)
}

func (p Point) malformed() bool {
	_, ok := layout.ParseContentName(p.ID)
	return !ok
}

// number is that of the catalog that first listed the point.
func (p Point) number() int64 {
	n, _ := layout.ParseContentName(p.ID)
	return n
}

// rebuild lists every point that has an index. An index is written after the other objects of its point, and deleted
// before them.
func rebuild(ctx context.Context, store objstore.Store, head numbered.Head) (Catalog, error) {
	c := Catalog{head: head}
	keys, err := objstore.Keys(ctx, store, indexDir)
	if err != nil {
		return Catalog{}, err
	}
	listed := make([]Point, len(keys))
	for i, key := range keys {
		listed[i].ID = strings.TrimPrefix(key, indexDir)
	}
	slices.SortStableFunc(listed, func(a, b Point) int { return cmp.Compare(a.number(), b.number()) })
	var erasures []marks.Erasure
	previous := &index{}
	for _, p := range listed {
		x, err := readIndex(ctx, store, p.ID)
		if errors.Is(err, layout.ErrInvalid) {
			continue
		} else if err != nil {
			return Catalog{}, err
		}
		c.Points = append(c.Points, x.Point)
		markLoss(c.Points, previous, x)
		c.head.Sequence = max(c.head.Sequence, p.number())
		erasures, previous = append(erasures, x.Erasures...), x
	}
	c.erase(erasures)
	c.rebuilt, c.Repin = len(c.Points) > 0, true
	return c, nil
}

// Rebuilt reports whether the catalog was missing or corrupt, and has yet to be written again.
func (c Catalog) Rebuilt() bool { return c.rebuilt }

// Exists reports whether the backup has ever had restore points.
func (c Catalog) Exists() bool { return c.head.Sequence > 0 }

// commit makes c the successor of the catalog that it was loaded as.
func (c *Catalog) commit(ctx context.Context, store objstore.Store) error {
	next := c.head.Sequence + 1
	err := numbered.Write(ctx, objstore.WithPrefix(store, catalogDir), next, layout.Seal(catalogMagic, c))
	if err != nil {
		return fmt.Errorf("write the list of restore points: %w", err)
	}
	c.head.Sequence, c.rebuilt = next, false
	return nil
}

// Offered returns the points that a restore can select.
func (c Catalog) Offered() []Point {
	return slices.DeleteFunc(slices.Clone(c.Points), func(p Point) bool { return p.RetiredAtMs != 0 })
}

// At returns the last offered point at or before a time.
func (c Catalog) At(atMs int64) (Point, error) {
	offered := c.Offered()
	for _, p := range slices.Backward(offered) {
		if p.AtMs <= atMs {
			return p, nil
		}
	}
	if len(offered) == 0 {
		return Point{}, fmt.Errorf("%w: it has no restore points; remove at to restore its current state", ErrNotInBackup)
	}
	return Point{}, fmt.Errorf("%w: its oldest restore point is of %s; choose that time or a later one",
		ErrNotInBackup, FormatTime(offered[0].AtMs))
}

// FormatTime returns a time in ms since 1970 as the specs have it.
func FormatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

// Erases reports whether a topic was erased from a point.
func (c Catalog) Erases(p Point, topic string) bool {
	return slices.ContainsFunc(c.Erasures, func(e marks.Erasure) bool {
		return e.Topic == topic && p.BeganAtMs <= e.BeforeMs
	})
}

// HasApplied reports whether an erasure has nothing left to do.
func (c Catalog) HasApplied(e marks.Erasure) bool {
	return !slices.ContainsFunc(c.Points, func(p Point) bool { return p.BeganAtMs <= e.BeforeMs && !c.Erases(p, e.Topic) })
}

// erase records erasures, with their times lowered to that of the newest point. Otherwise one with a future time would
// keep erasing new points after it has left the spec.
func (c *Catalog) erase(erasures []marks.Erasure) {
	c.Erasures = slices.Clone(c.Erasures)
	for _, e := range erasures {
		if c.HasApplied(e) {
			continue
		}
		var newest int64
		for _, p := range c.Points {
			newest = max(newest, p.BeganAtMs)
		}
		c.Erasures = slices.DeleteFunc(c.Erasures, func(old marks.Erasure) bool { return old.Topic == e.Topic })
		c.Erasures = append(c.Erasures, marks.Erasure{Topic: e.Topic, BeforeMs: min(e.BeforeMs, newest)})
	}
	c.Erasures = slices.DeleteFunc(c.Erasures, func(e marks.Erasure) bool {
		return !slices.ContainsFunc(c.Points, func(p Point) bool { return p.BeganAtMs <= e.BeforeMs })
	})
}

// Report summarizes the offered points, and which of the erasures apply.
func (c Catalog) Report(erasures []marks.Erasure) nodeapi.RestorePointReport {
	offered := c.Offered()
	r := nodeapi.RestorePointReport{Sequence: c.head.Sequence, Count: len(offered), Erased: map[string]int64{}}
	for i := range offered {
		p := &offered[i].RestorePoint
		r.Oldest, r.Newest = cmp.Or(r.Oldest, p), p
		if p.RequestedAtMs != 0 {
			r.Requested = p
		}
		if p.Damage != "" {
			r.Damaged++
			r.NewestDamaged = p
		}
	}
	for _, e := range erasures {
		if c.HasApplied(e) {
			r.Erased[e.Topic] = e.BeforeMs
		}
	}
	return r
}
