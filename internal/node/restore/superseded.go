package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// bucketPatience bounds how long a store that does not respond keeps the clients of a starting cluster waiting.
const bucketPatience = 10 * time.Second

// Superseded gives a broker on older volumes the newer metadata in its bucket, until an administrator discards that.
type Superseded struct {
	Logger *slog.Logger
	Own    objstore.Store
	// Image returns the committed metadata, and Joined whether that includes this process's registration.
	Image  func() *metadata.Image
	Joined func() bool
	// Ahead reports whether the broker has checked the bucket, and knows its metadata to be newer than that on the volumes.
	Ahead func() (ahead, checked bool)
	// Limit receives the newer metadata, which is empty if no backup of it can be read. It receives nil if there is none,
	// or if the store does not respond to the first check in time.
	Limit func(*metadata.Image)
}

// Run returns when ctx ends.
func (s Superseded) Run(ctx context.Context) {
	known := false
	for deadline := time.Now().Add(bucketPatience); ctx.Err() == nil; {
		pause := retryInterval
		switch ahead, checked := s.Ahead(); {
		case !checked && !s.Joined():
			deadline, pause = time.Now().Add(bucketPatience), pollInterval
		case !checked && time.Now().Before(deadline):
			pause = pollInterval
		case !ahead:
			known = false
			s.Limit(nil)
		case !known: // No broker changes a bucket that is ahead, so one read suffices.
			later, err := s.read(ctx)
			if known = err == nil || errors.Is(err, points.ErrNoBackup); err != nil {
				s.Logger.Warn("failed to read the newer backup; passwords and ACLs without a User are disabled", "error", err)
				later = metadata.Empty()
			}
			s.Limit(later)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// read returns nil if the cluster continues the newest backup's history. Every change of access starts a backup, so no
// access has changed since.
func (s Superseded) read(ctx context.Context) (*metadata.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	switch backup, err := points.LatestMetadata(ctx, s.Own); {
	case err != nil:
		return nil, err
	case backup.Outdated:
		return nil, fmt.Errorf("%w: the newest one is corrupt", points.ErrNoBackup)
	case marks.TermsOf(s.Image()).Agrees(marks.TermsOf(backup.Image)):
		return nil, nil
	default:
		return backup.Image, nil
	}
}
