package lineage

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// consentDir has the objects with which an administrator discards the bucket's newer state. Each is named after a
// broker's process, and applies to the brokers that had registered by then. So it does not cover a later mistake.
const consentDir = "discard-newer/"

func consentKey(b *metadata.Broker) string { return consentDir + b.Incarnation.String() }

// ahead names the consent that applies to all running brokers.
func (g *Guard) ahead(newer string) error {
	last := &metadata.Broker{Epoch: -1}
	for b := range g.o.Image().Brokers() {
		if b.Epoch > last.Epoch {
			last = b
		}
	}
	return &AheadError{newer, consentKey(last)}
}

// requireConsent returns nil if the broker may discard something newer.
func (g *Guard) requireConsent(ctx context.Context, newer string) error {
	keys, err := objstore.Keys(ctx, g.o.Store, consentDir)
	if err != nil {
		return err
	}
	image := g.o.Image()
	self, registered := image.Broker(g.o.NodeID)
	for b := range image.Brokers() {
		if registered && b.Epoch >= self.Epoch && slices.Contains(keys, consentKey(b)) {
			g.o.Logger.Warn("discarding the bucket's newer state", "state", newer, "consent", consentKey(b))
			return nil
		}
	}
	return g.ahead(newer)
}

// discardHistory makes the bucket this history's. The newest marker goes last, so that the other brokers wait until
// the end, and an interrupted attempt is repeated.
func (g *Guard) discardHistory(ctx context.Context, markers []marker) error {
	if err := g.disownManifests(ctx); err != nil {
		return err
	}
	// A restore would prefer the other history's backups for their higher offsets.
	foreign, err := g.hasForeignBackup(ctx, ident.UnknownOffset)
	if foreign {
		err = points.ClearMetadata(ctx, g.o.Store)
	}
	for _, m := range markers {
		if !g.isForeign(m.TermHistory) {
			continue
		}
		for i := 0; i < len(m.keys) && err == nil; i++ {
			err = g.o.Store.Delete(ctx, m.keys[i])
		}
	}
	return err
}

func (g *Guard) disownManifests(ctx context.Context) error {
	topics, err := g.topics(ctx)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for _, id := range topics {
		group.Go(func() error {
			partitions, err := g.o.Store.Dirs(ctx, layout.TopicDir(id))
			for i := 0; i < len(partitions) && err == nil; i++ {
				err = archive.Disown(ctx, objstore.WithPrefix(g.o.Store, layout.TopicDir(id)+partitions[i]+"/"))
			}
			return err
		})
	}
	return group.Wait()
}
