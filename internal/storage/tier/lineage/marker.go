package lineage

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

const (
	markerDir = "brokers/"
	// markerTerms is by how many elections a broker may lag behind the writer of a marker.
	markerTerms    = 16
	maxMarkerBytes = 64 << 10
	// markInterval is the age up to which a marker covers a change of the bucket. GCS allows 1 write a second to a key.
	markInterval = time.Second
)

// marker is a broker's state when it last changed or checked the bucket. A write that arrives late makes it older,
// which raises no false alarm.
type marker struct {
	marks.TermHistory
	Directory ident.UUID `json:"directoryId"`
	Count     int64      `json:"count"`

	// keys are the marker's own key, preceded by those of the numbered markers that it supersedes.
	keys []string
}

// readMarkers returns the valid markers, the newest last.
func readMarkers(ctx context.Context, store objstore.Store) (markers []marker, err error) {
	keys, err := objstore.Keys(ctx, store, markerDir)
	if err != nil {
		return nil, err
	}
	first := 0
	for i, key := range keys {
		broker, _, numbered := strings.Cut(key, ".")
		if numbered && i+1 < len(keys) && strings.HasPrefix(keys[i+1], broker+".") {
			continue
		}
		m := marker{keys: keys[first : i+1]}
		first = i + 1
		data, err := objstore.Read(ctx, store, key, maxMarkerBytes)
		if err != nil {
			return nil, err
		}
		if json.Unmarshal(data, &m) == nil {
			markers = append(markers, m)
		}
	}
	slices.SortFunc(markers, func(a, b marker) int { return cmp.Compare(a.Offset, b.Offset) })
	return markers, nil
}

// Mark brings the broker's marker up to date. Check must have passed.
func (g *Guard) Mark(ctx context.Context) error {
	// Callers share an attempt, so that they do not time out one after another during an outage.
	for {
		_, err, shared := g.marking.Do("", func() (any, error) { return nil, g.mark(ctx) })
		if !shared || !errors.Is(err, context.Canceled) || ctx.Err() != nil {
			return err
		}
	}
}

func (g *Guard) mark(ctx context.Context) error {
	now := g.o.Now()
	if now < g.markAt {
		return nil
	}
	// The volume gets a count before the bucket does, so no crash makes it look old. An old one must keep looking so
	// until all its replicas are verified. A volume that rejects the write must not stop uploads, which free space.
	if g.Settled() && g.o.Volume.store(g.count+1) == nil {
		g.count++
	}
	m := marker{TermHistory: marks.TermsOf(g.o.Image()), Directory: g.o.Directory, Count: g.count}
	m.Terms = m.Terms[max(0, len(m.Terms)-markerTerms):]
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	key := fmt.Sprintf("%s%d", markerDir, g.o.NodeID)
	err = g.o.Store.Put(ctx, key, bytes.NewReader(data), int64(len(data)))
	if errors.Is(err, objstore.ErrDenied) { // A write-once bucket needs a new key for each marker.
		err = g.o.Store.Create(ctx, fmt.Sprintf("%s.%020d", key, m.Offset), data)
	}
	if err != nil && !errors.Is(err, objstore.ErrExists) {
		return fmt.Errorf("write %s: %w", key, err)
	}
	g.markAt = now.Add(markInterval)
	return nil
}

// Marking returns the store, with a call of Mark before each change of what a restore would get. Put and Delete make
// none, because an object counts only while a manifest or the metadata lists it. So a full store can still be freed.
func (g *Guard) Marking() objstore.Store { return markingStore{g.o.Store, g} }

type markingStore struct {
	objstore.Store
	guard *Guard
}

func (s markingStore) Create(ctx context.Context, key string, data []byte) error {
	if err := s.guard.Mark(ctx); err != nil {
		return err
	}
	return s.Store.Create(ctx, key, data)
}
