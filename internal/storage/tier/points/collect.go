package points

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxFaults limits what is remembered of a point's damage.
const maxFaults = 100

// Retire applies the erasures, thins and expires the points, and drops those that have been retired for a period. The
// points whose ids are held stay whole. It returns the new catalog, for Collect.
func (k Keeper) Retire(ctx context.Context, now clustertime.Time, erasures []marks.Erasure, held []string) (Catalog, error) {
	c, err := Load(ctx, k.Store)
	if err != nil || len(c.Points) == 0 {
		return c, err
	}
	k.update(&c, now, erasures)
	c.Points = slices.DeleteFunc(c.Points, func(p Point) bool {
		return p.RetiredAtMs != 0 && now.PassedMs()-p.RetiredAtMs >= k.Period().Milliseconds() && !slices.Contains(held, p.ID)
	})
	// Even an unchanged catalog is written. Its number makes abandoned drafts garbage, and its time confirms the clock.
	err = c.commit(ctx, k.Store)
	return c, err
}

// collection is one pass over the objects of all points.
type collection struct {
	Keeper
	catalog Catalog
	// used has the keys of the points' own objects, and pins the partitions' pins.
	used map[string]bool
	pins map[ident.TopicPartition]*usedPins
	// doubtfulUpTo is the number of the newest point whose index is lost. It may have used any pin up to that number.
	doubtfulUpTo int64
	// erased has the topics that some point has lost to an erasure, which no doubt may delay.
	erased   map[ident.UUID]bool
	suspects *suspects

	mu sync.Mutex
	// faults has what each point lacks, by its position.
	faults map[int][]string
	// repin is set if the newest point has lost a pin.
	repin atomic.Bool
}

// usedPins has the pins of a partition, with the positions of the consecutive points that use each.
type usedPins struct {
	topic string
	runs  []run
}

type run struct {
	pin         string
	first, last int
}

// Collect deletes the objects of points that a catalog does not use, and checks the offered points against listings.
// It returns the current catalog with the result. The leaders then sweep what the deleted pins have listed.
func (k Keeper) Collect(ctx context.Context, catalog Catalog) (Catalog, error) {
	if !catalog.Exists() || catalog.rebuilt {
		return catalog, nil
	}
	c := &collection{
		Keeper: k, catalog: catalog, used: map[string]bool{}, pins: map[ident.TopicPartition]*usedPins{},
		faults: map[int][]string{}, erased: map[ident.UUID]bool{}, suspects: newSuspects(k.Store),
	}
	if err := c.suspects.list(ctx); err != nil {
		return catalog, err
	}
	if err := c.readIndexes(ctx); err != nil {
		return catalog, err
	}
	partitions, err := c.partitions(ctx)
	if err == nil {
		err = k.each(ctx, len(partitions), func(i int) error { return c.partition(ctx, partitions[i]) })
	}
	if err != nil {
		return catalog, err
	}
	if catalog, err = c.record(ctx); err != nil {
		return catalog, err
	}
	obsolete, err := c.suspects.obsolete(ctx)
	for i := 0; i < len(obsolete) && err == nil; i++ {
		if err = RemoveSuspect(ctx, k.Store, obsolete[i]); errors.Is(err, objstore.ErrDenied) { // See delete.
			err = nil
		}
	}
	return catalog, err
}

// readIndexes notes what the points use, and deletes the other indexes and backups of the metadata.
func (c *collection) readIndexes(ctx context.Context) error {
	metadataKeys := map[int]string{}
	for i, p := range c.catalog.Points {
		c.used[indexDir+p.ID] = true
		x, err := readIndex(ctx, c.Store, p.ID)
		if errors.Is(err, layout.ErrInvalid) {
			c.doubtfulUpTo = max(c.doubtfulUpTo, p.number())
			c.fault(i, i, "its index")
			continue
		} else if err != nil {
			return err
		}
		corrupt, err := c.suspects.confirm(x.metadataKey(), layout.Range{}, func() error { _, err := x.metadata(ctx, c.Store); return err })
		if err != nil {
			return err
		} else if corrupt {
			c.fault(i, i, "its metadata")
		} else {
			metadataKeys[i] = x.metadataKey()
		}
		c.used[x.metadataKey()] = true
		for _, t := range x.Topics {
			if c.catalog.Erases(p, t.Name) {
				c.erased[t.ID] = true
			} else {
				c.use(i, t)
			}
		}
	}
	if _, err := c.deleteUnused(ctx, indexDir); err != nil {
		return err
	}
	existing, err := c.deleteUnused(ctx, metadataDir)
	for i, key := range metadataKeys {
		if !slices.Contains(existing, key) {
			c.fault(i, i, "its metadata")
		}
	}
	return err
}

func (c *collection) use(position int, t topic) {
	for index, p := range t.Partitions {
		id := ident.TopicPartition{Topic: t.ID, Index: int32(index)}
		if c.pins[id] == nil {
			c.pins[id] = &usedPins{topic: t.Name}
		}
		u := c.pins[id]
		if n := len(u.runs); n > 0 && u.runs[n-1].pin == p.Pin && u.runs[n-1].last == position-1 {
			u.runs[n-1].last = position
		} else if p.Pin != "" {
			u.runs = append(u.runs, run{p.Pin, position, position})
		}
	}
}

// isGarbage reports whether an object that no point uses may be deleted, by the catalog number in its name. One of a
// draft that can still be committed has a higher number than the current catalog.
func (c *collection) isGarbage(number int64, erased bool) bool {
	return (erased || number > c.doubtfulUpTo) && number <= c.catalog.head.Sequence
}

// deleteUnused returns the keys that it has found in a directory whose entries begin with a catalog's number.
func (c *collection) deleteUnused(ctx context.Context, dir string) ([]string, error) {
	keys, err := objstore.Keys(ctx, c.Store, dir)
	for i := 0; i < len(keys) && err == nil; i++ {
		name := strings.TrimPrefix(keys[i], dir)
		number, parseErr := strconv.ParseInt(name[:max(strings.IndexAny(name, "-/"), 0)], 10, 64)
		if parseErr == nil && !c.used[keys[i]] && c.isGarbage(number, false) {
			err = c.delete(ctx, c.Store, keys[i])
		}
	}
	return keys, err
}

func (c *collection) delete(ctx context.Context, store objstore.Store, key string) error {
	err := store.Delete(ctx, key)
	if errors.Is(err, objstore.ErrDenied) { // A write-once bucket allows it later, and BucketAvailable reports it.
		return nil
	}
	return err
}

// partitions returns those that the bucket or a point has.
func (c *collection) partitions(ctx context.Context) ([]ident.TopicPartition, error) {
	dirs, err := c.Store.Dirs(ctx, layout.TopicsDir)
	if err != nil {
		return nil, err
	}
	found := make([][]ident.TopicPartition, len(dirs))
	err = c.each(ctx, len(dirs), func(i int) error {
		topic, parseErr := ident.ParseUUID(dirs[i])
		if parseErr != nil {
			return nil //nolint:nilerr // The directory is not ours.
		}
		names, err := c.Store.Dirs(ctx, layout.TopicDir(topic))
		for _, name := range names {
			if index, err := strconv.ParseUint(name, 10, 31); err == nil {
				found[i] = append(found[i], ident.TopicPartition{Topic: topic, Index: int32(index)})
			}
		}
		return err
	})
	all := slices.AppendSeq(slices.Concat(found...), maps.Keys(c.pins))
	slices.SortFunc(all, ident.TopicPartition.Compare)
	return slices.Compact(all), err
}

func (c *collection) partition(ctx context.Context, id ident.TopicPartition) error {
	store, used := partitionStore(c.Store, id), c.pins[id]
	if used == nil {
		used = &usedPins{}
	}
	names, err := archive.ListPins(ctx, store)
	for i := 0; i < len(names) && err == nil; i++ {
		number, _ := layout.ParseContentName(names[i])
		isUsed := slices.ContainsFunc(used.runs, func(r run) bool { return r.pin == names[i] })
		if !isUsed && c.isGarbage(number, c.erased[id.Topic]) {
			err = c.delete(ctx, store, layout.PinsDir+names[i])
		}
	}
	if err != nil || len(used.runs) == 0 {
		return err
	}
	return c.check(ctx, store, id, used)
}

// check compares the offered points' pins with a listing. It reads only the objects that are reported as suspects.
func (c *collection) check(ctx context.Context, store objstore.Store, id ident.TopicPartition, used *usedPins) error {
	sizes := map[string]int64{}
	err := store.List(ctx, layout.DataDir, func(o objstore.Object) bool { sizes[o.Key] = o.Size; return true })
	if err != nil {
		return err
	}
	pages, index := archive.Pages{Store: store}, id.Index
	for _, r := range used.runs {
		if !slices.ContainsFunc(c.catalog.Points[r.first:r.last+1], func(p Point) bool { return p.RetiredAtMs == 0 }) {
			continue
		}
		m, err := archive.ReadPin(ctx, store, r.pin)
		if errors.Is(err, layout.ErrInvalid) {
			c.fault(r.first, r.last, fmt.Sprintf("%s-%d all offsets", used.topic, index))
			if r.last == len(c.catalog.Points)-1 {
				c.repin.Store(true)
			}
			continue
		} else if err != nil {
			return err
		}
		missing, err := c.missingFrom(ctx, id, m, &pages, sizes)
		if err != nil {
			return err
		}
		if len(missing) > 0 {
			c.fault(r.first, r.last, archive.Describe(used.topic, index, missing...))
		}
	}
	return nil
}

func (c *collection) missingFrom(
	ctx context.Context, id ident.TopicPartition, m *layout.Manifest, pages *archive.Pages, sizes map[string]int64,
) (layout.Ranges, error) {
	var missing layout.Ranges
	for _, e := range m.Extents {
		objects, err := pages.Objects(ctx, e)
		if errors.Is(err, layout.ErrInvalid) {
			missing = append(missing, e.Range())
		} else if err != nil {
			return nil, err
		}
		if e.IsPage() { // Its result decides whether its report stays.
			if _, err := c.suspects.confirmExtent(ctx, id, m, e); err != nil {
				return nil, err
			}
		}
		for _, object := range objects {
			corrupt, err := c.suspects.confirmExtent(ctx, id, m, object)
			if err != nil {
				return nil, err
			}
			if corrupt || sizes[object.Key()] < object.Bytes+object.IndexBytes {
				missing = append(missing, object.Range())
			}
		}
	}
	return missing.Within(m.Start, m.End), nil
}

// fault notes something that the points at some positions lack.
func (c *collection) fault(first, last int, what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := first; i <= last; i++ {
		if len(c.faults[i]) < maxFaults {
			c.faults[i] = append(c.faults[i], what)
		}
	}
}

// record writes the findings into the current catalog, which may have newer points.
func (c *collection) record(ctx context.Context) (Catalog, error) {
	current, err := Load(ctx, c.Store)
	if err != nil {
		return c.catalog, err
	}
	changed := c.repin.Load() && !current.Repin
	current.Repin = current.Repin || changed
	for i, checked := range c.catalog.Points {
		slices.Sort(c.faults[i])
		damage := nodeapi.JoinRanges(c.faults[i])
		j := slices.IndexFunc(current.Points, func(p Point) bool { return p.ID == checked.ID })
		if j >= 0 && checked.RetiredAtMs == 0 && current.Points[j].Damage != damage {
			current.Points[j].Damage, changed = damage, true
		}
	}
	if !changed {
		return current, nil
	}
	if err := current.commit(ctx, c.Store); err != nil {
		return c.catalog, err
	}
	return current, nil
}
