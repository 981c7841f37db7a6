package tiering

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/kafka/restoremark"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/tier/objstore"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
)

// lossDir has a text for each thing that the cluster's restore has skipped, under its hash.
const lossDir = "restore-losses/"

// RecordLoss must succeed before a restore continues without something, so that no crash or election hides the loss.
func RecordLoss(ctx context.Context, store objstore.Store, text string) error {
	err := store.Create(ctx, fmt.Sprintf("%s%x", lossDir, sha256.Sum256([]byte(text))), []byte(text))
	if errors.Is(err, objstore.ErrExists) {
		return nil
	}
	return err
}

// losses is a broker's copy of lossDir. It is safe for concurrent use, with one caller of refresh.
type losses struct {
	mu    sync.Mutex
	texts map[string]string
	// changes counts the events that may have followed a new loss, and listed is its value before the last listing.
	changes, listed int64
}

// invalidate must precede the report of any progress that a loss may have enabled.
func (l *losses) invalidate() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changes++
}

func (l *losses) report() (texts []string, current bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Values(l.texts)), l.listed == l.changes
}

func (l *losses) refresh(ctx context.Context, store objstore.Store) error {
	l.mu.Lock()
	known, changes, listed := l.texts, l.changes, l.listed
	l.mu.Unlock()
	if changes == listed {
		return nil
	}
	keys, err := objstore.Keys(ctx, store, lossDir)
	if err != nil {
		return err
	}
	texts := map[string]string{}
	for _, key := range keys[:min(len(keys), nodeapi.MaxRestoreLosses)] {
		text, cached := known[key]
		if !cached {
			if text, err = readText(ctx, store, key, nodeapi.MaxRestoreLossBytes); err != nil {
				return err
			}
		}
		texts[key] = text
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.texts, l.listed = texts, changes
	return nil
}

func readText(ctx context.Context, store objstore.Store, key string, limit int64) (string, error) {
	body, err := store.Get(ctx, key, 0, -1)
	if err != nil {
		return "", err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, limit))
	return strings.TrimSpace(string(text)), err
}

func (s *Service) recordLoss(ctx context.Context, text string) error {
	defer s.losses.invalidate()
	return RecordLoss(ctx, s.o.Own, text)
}

// watchLosses also runs after the restore, because the holes stay in the logs.
func (s *Service) watchLosses() {
	s.losses.invalidate()
	loop.Every(s.ctx, pollInterval, func() {
		if _, restored := restoremark.Started(s.image.Load().Image); restored {
			_ = s.losses.refresh(s.ctx, s.o.Own) // The check of the bucket reports a failure of the store.
		}
	})
}

// RestoreLosses names what the cluster's restore has skipped. unread is set until the first listing has succeeded.
func (s *Service) RestoreLosses() (texts []string, unread bool) {
	_, restored := restoremark.Started(s.image.Load().Image)
	s.losses.mu.Lock()
	defer s.losses.mu.Unlock()
	return slices.Sorted(maps.Values(s.losses.texts)), restored && s.losses.listed == 0
}

// InheritLosses records the holes that the source of a restore has from its own restore, since they look like compaction.
// image is the source's metadata.
func InheritLosses(ctx context.Context, own, source objstore.Store, image *metadata.Image) error {
	earlier, _ := restoremark.Imported(image)
	keys, err := objstore.Keys(ctx, source, lossDir)
	if err != nil {
		return err
	}
	for _, key := range keys {
		text, err := readText(ctx, source, key, nodeapi.MaxRestoreLossBytes)
		if err != nil {
			return err
		}
		topic, _, _, isHole := nodeapi.ParseRestoreLoss(text)
		_, exists := image.Topic(topic)
		copiedAgain := mirrorlink.Of(image, topic).SeededAtMs > earlier.AtMs
		if !isHole || !exists || copiedAgain {
			continue
		}
		if err := RecordLoss(ctx, own, text); err != nil {
			return err
		}
	}
	return nil
}
