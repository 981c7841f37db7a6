package lineage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func (g *Guard) distrustReplicas() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for topic := range g.o.Image().Topics() {
		for index, state := range topic.Partitions() {
			if slices.Contains(state.Replicas, g.o.NodeID) {
				g.unverified[ident.TopicPartition{Topic: topic.ID, Index: index}] = true
			}
		}
	}
}

func (g *Guard) trust(id ident.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.unverified, id)
}

func (g *Guard) checkReplicas(ctx context.Context) error {
	g.mu.Lock()
	ids := slices.Collect(maps.Keys(g.unverified))
	g.mu.Unlock()
	lacking := make([]string, len(ids))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for i, id := range ids {
		group.Go(func() (err error) {
			lacking[i], err = g.verify(groupCtx, id)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	ranges := slices.DeleteFunc(slices.Sorted(slices.Values(lacking)), func(text string) bool { return text == "" })
	if len(ranges) == 0 {
		return nil
	}
	if err := g.requireConsent(ctx, nodeapi.JoinRanges(ranges)); err != nil {
		return err
	}
	for i, id := range ids {
		if lacking[i] == "" {
			continue
		}
		if err := archive.Disown(ctx, g.o.Stores(id).Own); err != nil {
			return err
		}
		g.trust(id)
	}
	return nil
}

// verify trusts a replica that has the records of its manifest. Otherwise it returns what the replica lacks if it
// leads. A follower stays unverified, because it may have caught up with a leader that is as old as itself.
func (g *Guard) verify(ctx context.Context, id ident.TopicPartition) (lacking string, err error) {
	image := g.o.Image()
	topic, _ := image.TopicByID(id.Topic)
	state, exists := image.Partition(id)
	switch {
	case !exists || !slices.Contains(state.Replicas, g.o.NodeID) || !g.o.LogWins(image, topic, state):
		g.trust(id)
		return "", nil
	case !slices.Contains(state.ISR, g.o.NodeID):
		return "", nil
	}
	stores := g.o.Stores(id)
	m, _, err := archive.Latest(ctx, stores.Own)
	switch {
	case errors.Is(err, archive.ErrOvertaken): // Its leader is uploading.
		return "", nil
	case err != nil && !errors.Is(err, layout.ErrInvalid):
		return "", err
	case m == nil || m.Foreign:
		g.trust(id)
		return "", nil
	}
	// The log and the metadata are read after the manifest, so that they are not older.
	local, epochs := g.o.Replica(topic, id.Index)
	if local == nil {
		return "", nil
	}
	newer, err := archive.History{Manifest: m, Stores: stores}.Beyond(ctx, local, epochs)
	state, exists = g.o.Image().Partition(id)
	switch {
	case err != nil || !exists:
		return "", err
	case newer.From >= newer.Below && m.LeaderEpoch <= state.LeaderEpoch:
		g.trust(id)
		return "", nil
	case state.Leader != g.o.NodeID:
		return "", nil
	case newer.From >= newer.Below:
		return fmt.Sprintf("leader epoch %d of %s-%d", m.LeaderEpoch, topic.Name, id.Index), nil
	}
	return archive.Describe(topic.Name, id.Index, newer), nil
}
