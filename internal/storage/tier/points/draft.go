package points

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// A Draft is a point in the making. Call Pin until no partition is pending or time is up, and then Commit. After an
// error, begin again; Collect removes what the draft has written.
type Draft struct {
	keeper  Keeper
	catalog Catalog
	backup  MetadataBackup
	state   marks.Backup
	index   index
	// previous is the index of the catalog's newest point, or an empty one.
	previous *index
	pending  []*slot
	// settled has the pinned partitions that lack records for good.
	settled []*slot
	// reported has the names of each partition's suspects.
	reported map[ident.TopicPartition][]string
	suspects *suspects
}

// slot is a partition that has no pin yet, or one with missing records.
type slot struct {
	topic *topic
	index int32
	// shared is the pin of the previous point, if it may be used.
	shared string
	// restoring is set if the partition still needs the source of a restore, which takes too long to wait for.
	restoring bool
	// missing has the offsets whose objects are lost, and repairable is set while the leader may still replace those.
	missing    layout.Ranges
	repairable bool
}

func (s *slot) pinned() bool { return s.topic.Partitions[s.index].Pin != "" }

// Begin starts a point for a backup of the metadata, which must not be older than the catalog's points.
func (k Keeper) Begin(ctx context.Context, backup MetadataBackup) (*Draft, error) {
	catalog, err := Load(ctx, k.Store)
	if err != nil {
		return nil, err
	}
	d := &Draft{
		keeper: k, catalog: catalog, backup: backup, state: marks.BackupOf(backup.Image), previous: &index{}, suspects: newSuspects(k.Store),
	}
	if n := len(catalog.Points); n > 0 {
		if x, err := readIndex(ctx, k.Store, catalog.Points[n-1].ID); err == nil {
			d.previous = x
		} else if !errors.Is(err, layout.ErrInvalid) {
			return nil, err
		}
	}
	for t := range backup.Image.Topics() {
		if coordinatortopic.Of(t.Name).Backup != coordinatortopic.BackupNothing {
			d.index.Topics = append(d.index.Topics, topic{
				Name: t.Name, ID: t.ID, Cleanup: cleanupOf(backup.Image, t.Name), Partitions: make([]partition, t.NumPartitions()),
			})
		}
	}
	slices.SortFunc(d.index.Topics, func(a, b topic) int { return strings.Compare(a.Name, b.Name) })
	for i := range d.index.Topics {
		d.addSlots(&d.index.Topics[i])
	}
	return d, nil
}

func cleanupOf(image *metadata.Image, name string) string {
	v, _ := suspension.Values(nil, topicconfig.In(image, name)) // An invalid value counts as unset.
	return fmt.Sprint(v.Compact, v.Delete, v.RetentionMs, v.RetentionBytes)
}

func (d *Draft) addSlots(t *topic) {
	var shared []partition
	before := d.previous.topic(t.Name)
	if before != nil && before.ID == t.ID && !d.catalog.Repin && !d.catalog.Erases(d.previous.Point, t.Name) {
		shared = before.Partitions
	}
	_, restoring := marks.RestoreOf(d.backup.Image, t.Name)
	for i := range t.Partitions {
		s := &slot{topic: t, index: int32(i), restoring: restoring}
		if i < len(shared) {
			s.shared = shared[i].Pin
		}
		d.pending = append(d.pending, s)
	}
}

// Pin tries each partition that has no pin yet, and reports whether another attempt may pin more. A new partition, for
// example, gets its manifest within seconds, and a leader replaces a corrupt object. It fails only if the requests of
// many partitions do.
func (d *Draft) Pin(ctx context.Context) (pending bool, err error) {
	if err := d.suspects.list(ctx); err != nil {
		return false, err
	}
	d.reported = d.suspects.reports.Extents()
	err = d.keeper.each(ctx, len(d.pending), func(i int) error {
		err := d.pin(ctx, d.pending[i])
		if errors.Is(err, layout.ErrInvalid) || errors.Is(err, archive.ErrOvertaken) {
			return nil
		}
		return err
	})
	if errors.Is(err, errAborted) {
		return false, err
	}
	d.pending = slices.DeleteFunc(d.pending, func(s *slot) bool {
		done := s.pinned() && !s.repairable
		if done && len(s.missing) > 0 {
			d.settled = append(d.settled, s)
		}
		return done
	})
	return slices.ContainsFunc(d.pending, func(s *slot) bool { return !s.restoring }), nil
}

// pin leaves the partition without a pin if it has no manifest yet, or if its leader still deletes objects without
// checking the pins.
func (d *Draft) pin(ctx context.Context, s *slot) error {
	if s.restoring {
		return nil
	}
	id := ident.TopicPartition{Topic: s.topic.ID, Index: s.index}
	store := partitionStore(d.keeper.Store, id)
	m, _, err := archive.Latest(ctx, store)
	if m == nil || m.Sweep == 0 || m.Foreign {
		return err
	}
	if borrows(m) {
		s.restoring = true
		return nil
	}
	invalid, err := d.suspects.confirmNamed(ctx, id, m, d.reported[id])
	if err != nil {
		return err
	}
	content, name := m.Pinned(), s.shared
	if !layout.HasContent(name, content) {
		name = layout.ContentName(d.catalog.head.Sequence+1, content)
		if err := create(ctx, store, layout.PinsDir+name, content); err != nil {
			return err
		}
		// A sweep that began since the first read may have missed the pin. The next attempt then writes another.
		if now, _, err := archive.Latest(ctx, store); now == nil || now.Sweep != m.Sweep {
			return err
		}
	}
	s.topic.Partitions[s.index] = partition{Pin: name, Start: m.Start, End: m.End, Bytes: m.Bytes(), Cut: cutOf(m)}
	s.missing = slices.Concat(m.Missing, invalid).Within(m.Start, m.End)
	// The leader of a tiered partition may have dropped its copy. That is not worth waiting for once it knows of the loss.
	s.repairable = len(s.missing) > 0 && (!m.Tiered || !slices.Equal(s.missing, m.Missing.Within(m.Start, m.End)))
	return nil
}

func cutOf(m *layout.Manifest) string {
	if m.DroppedBelow == 0 && m.Superseded == "" {
		return ""
	}
	return fmt.Sprint(m.DroppedBelow, " ", m.Superseded)
}

// create stores an object whose name depends on its content.
func create(ctx context.Context, store objstore.Store, key string, content []byte) error {
	if err := store.Create(ctx, key, content); !errors.Is(err, objstore.ErrExists) {
		return err
	}
	return nil
}

// AwaitsRestore reports whether an unrequested point would have nothing, because the partitions are still being restored.
func (d *Draft) AwaitsRestore() bool {
	pinned := slices.ContainsFunc(d.index.Topics, func(t topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p partition) bool { return p.Pin != "" && p.End > p.Start })
	})
	return !pinned && d.Restoring() != nil && !d.catalog.CanFulfil(d.state)
}

// CanFulfil reports whether the metadata has a new request, and the recovery point that it asks for.
func (c Catalog) CanFulfil(state marks.Backup) bool {
	r := state.Request
	return r != marks.BackupRequest{} && r != c.Fulfilled && state.RecoveryPointMs >= r.CompleteByMs
}

// Commit adds the point, without the partitions that have no pin, and returns the new catalog. now must follow the
// last call of Pin.
func (d *Draft) Commit(ctx context.Context, now clustertime.Time) (Catalog, error) {
	c, store := d.catalog, d.keeper.Store
	number := c.head.Sequence + 1
	d.index.Point = d.summary(now.Ms)
	if c.CanFulfil(d.state) {
		c.Fulfilled, d.index.Point.RequestedAtMs = d.state.Request, d.state.Request.AtMs
	}
	d.index.MetadataOffset, _ = d.backup.Image.Position()
	d.index.MetadataAtMs, d.index.Erasures = d.backup.AtMs, c.Erasures
	if err := SaveMetadata(ctx, store, metadataDirOf(number), d.backup); err != nil {
		return Catalog{}, err
	}
	content := layout.Seal(indexMagic, d.index)
	point := d.index.Point
	point.ID = layout.ContentName(number, content)
	if err := create(ctx, store, indexDir+point.ID, content); err != nil {
		return Catalog{}, err
	}
	c.Points, c.Repin = append(slices.Clone(c.Points), point), false
	markLoss(c.Points, d.previous, &d.index)
	d.keeper.update(&c, now, d.state.Erasures)
	err := c.commit(ctx, store)
	return c, err
}

// pointTime returns the time of a new point. The specs have whole seconds, and each point must be selectable, so points in
// quick succession run ahead of the clock. A previous point that is further ahead had a wrong clock.
func pointTime(nowMs, previousMs int64) int64 {
	const second, maxAhead = 1000, 60_000
	atMs := (nowMs + second - 1) / second * second
	if previousMs >= atMs && previousMs < atMs+maxAhead {
		return previousMs + second
	}
	return atMs
}

func (d *Draft) summary(nowMs int64) Point {
	p := Point{KeepMs: d.keeper.Keep.Milliseconds()}
	p.BeganAtMs = d.backup.AtMs
	p.AtMs = pointTime(nowMs, d.previous.Point.AtMs)
	p.RecoveryPointMs = d.state.RecoveryPointMs
	for _, t := range d.index.Topics {
		if coordinatortopic.Of(t.Name).Served() {
			continue
		}
		p.Topics++
		for _, part := range t.Partitions {
			p.Bytes += part.Bytes
		}
	}
	var omitted, faults []string
	for _, s := range slices.Concat(d.settled, d.pending) {
		if s.pinned() {
			faults = append(faults, archive.Describe(s.topic.Name, s.index, s.missing...))
		} else {
			omitted = append(omitted, fmt.Sprintf("%s-%d", s.topic.Name, s.index))
		}
	}
	p.Omitted, p.Damage = nodeapi.JoinRanges(omitted), nodeapi.JoinRanges(faults)
	return p
}
