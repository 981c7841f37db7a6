package simulator

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// The invariants of restore points:
//
//   - PointsStay: whatever a listed point needs exists, from the commit that lists it until one no longer does.
//   - PointRestores: a restore of a point has exactly the offsets that it had at its creation, with that time's history.
//   - Swept, in tier_check.go: once the points have expired, nothing of them remains.

// tierPoints runs production keepers on all brokers of the source, several at once.
type tierPoints struct {
	s      *tierSim
	keeper points.Keeper
	image  *metadata.Image
	// sweep is archive.Policy.PinnedSweep. It is far shorter than in production, so that sweeps meet new pins.
	sweep time.Duration
	// running counts the tasks in progress. With a limit of 1, even a slow draft is not overtaken.
	running, maxRunning int
	erasures            []marks.Erasure

	catalog points.Catalog
	// known has every point that was ever listed, and needed the keys of the listed ones.
	known  map[string]*tierPoint
	needed map[string]bool
}

type tierPoint struct {
	id string
	// manifest is nil if the point omits the partition.
	manifest *layout.Manifest
	keys     []string
}

func newTierPoints(s *tierSim, d Dice) *tierPoints {
	delta := metadata.NewDelta(metadata.Empty())
	for _, r := range []metadata.Record{
		&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)},
		&metadata.TopicRecord{Name: "t", TopicID: tierPartition.Topic},
		&metadata.PartitionRecord{TopicID: tierPartition.Topic, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}},
	} {
		s.must(delta.Replay(r))
	}
	return &tierPoints{
		s: s, image: delta.Image(1, 1), known: map[string]*tierPoint{}, sweep: d.Between(50*time.Millisecond, time.Second),
		maxRunning: 1 + 2*d.IntN(2),
		keeper: points.Keeper{
			Store: objstore.WithPrefix(s.store, s.source.name), Keep: d.Between(time.Second, 15*time.Second), Interval: time.Second,
		},
	}
}

func (p *tierPoints) tick() {
	w := p.s.w
	switch {
	case p.s.healed || p.running >= p.maxRunning:
	case w.Chance(80):
		p.run(p.create)
	case w.Chance(30):
		p.run(p.collect)
	case w.Chance(1) && p.s.restore == nil:
		p.erasures = []marks.Erasure{{Topic: "t", BeforeMs: p.s.wallMillis() - w.Int64N(5000)}}
	}
}

// run starts a task in a broker's process, with which it shares crashes and outages.
func (p *tierPoints) run(task func(context.Context) error) {
	c, id := p.s.source, ident.NodeID(p.s.w.IntN(3))
	p.running++
	p.s.store.run(&tierArchiver{cluster: c, id: id, replica: c.replicas[id], epoch: math.MaxInt32}, func() {
		if err := task(context.Background()); err != nil {
			c.w.Trace("keeper %d: %s", id, err.Error())
		}
		p.running--
	})
}

func (p *tierPoints) create(ctx context.Context) error {
	draft, err := p.keeper.Begin(ctx, points.MetadataBackup{Image: p.image, AtMs: p.s.wallMillis()})
	for attempts, pending := 0, true; err == nil && pending && attempts < 3; attempts++ {
		pending, err = draft.Pin(ctx)
	}
	if err == nil {
		_, err = draft.Commit(ctx, clustertime.Time{Ms: p.s.wallMillis()})
	}
	return err
}

func (p *tierPoints) collect(ctx context.Context) error {
	var held []string
	if r := p.s.restore; r != nil && r.point != nil {
		held = append(held, r.point.id)
	}
	catalog, err := p.keeper.Retire(ctx, clustertime.Time{Ms: p.s.wallMillis()}, p.erasures, held)
	if err == nil {
		_, err = p.keeper.Collect(ctx, catalog)
	}
	return err
}

// checkWrite runs after each change under the source's prefix.
func (p *tierPoints) checkWrite(key string, deleted bool) {
	if deleted && p.needed[key] {
		p.s.fail("PointsStay: %s was deleted, although a listed point needs it", key)
	}
	if deleted || len(p.s.source.lost) > 0 || !strings.HasPrefix(key, "source/points/"+layout.ManifestsDir) {
		return
	}
	catalog, err := points.Load(context.Background(), p.keeper.Store)
	p.s.must(err)
	p.catalog, p.needed = catalog, map[string]bool{}
	for _, listed := range catalog.Points {
		if catalog.Erases(listed, "t") {
			continue
		}
		if p.known[listed.ID] == nil {
			p.known[listed.ID] = p.read(listed.ID)
		}
		for _, key := range p.known[listed.ID].keys {
			p.needed[key] = true
			if !p.s.store.objects[key] {
				p.s.fail("PointsStay: point %s is listed without %s", listed.ID, key)
			}
		}
		if listed.Damage != "" {
			p.s.fail("PointsStay: point %s is reported to lack %s", listed.ID, listed.Damage)
		}
	}
}

func (p *tierPoints) read(id string) *tierPoint {
	ctx, c := context.Background(), p.s.source
	point := &tierPoint{id: id, keys: []string{"source/points/indexes/" + id}}
	content, err := points.Describe(ctx, p.keeper.Store, id)
	if err != nil || content.Invalid != "" {
		p.s.fail("PointsStay: point %s is listed, but invalid: %s, %v", id, content.Invalid, err)
		return point
	}
	p.s.counts.Points++
	pin := content.Content[0].Partitions[0].Pin
	if pin == "" {
		return point
	}
	if point.manifest, err = archive.ReadPin(ctx, c.stores.Own, pin); err != nil {
		p.s.fail("PointsStay: point %s: %v", id, err)
		return point
	}
	point.keys = append(point.keys, c.key(layout.PinsDir+pin))
	for _, e := range point.manifest.Extents {
		for _, object := range append(slices.Clone(c.pages[e.Name]), e) {
			if object.Base < e.End {
				point.keys = append(point.keys, c.key(object.Key()))
			}
		}
	}
	return point
}

// choose returns a random point that has the partition, or nil. It returns none while a keeper is running, which could
// remove the point before it knows of the restore.
func (p *tierPoints) choose() *tierPoint {
	offered := p.catalog.Offered()
	if len(offered) == 0 || len(p.erasures) > 0 || p.s.healed || p.running > 0 {
		return nil
	}
	if point := p.known[offered[p.s.w.IntN(len(offered))].ID]; point != nil && point.manifest != nil {
		return point
	}
	return nil
}

// expire ends the creation of points, and runs the keeper until all have expired.
func (p *tierPoints) expire() {
	p.keeper.Keep = 0
	for range 4 { // The keeper trusts its clock only as far as the store confirms it.
		p.s.w.Run(p.s.w.Now().Add(2 * p.keeper.Period()))
		p.s.must(p.collect(context.Background()))
	}
	p.needed = nil
}
