package restore

import (
	"context"
	"errors"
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
	// Ahead reports whether the broker has checked the bucket, and found it newer than the volumes.
	Ahead func() (ahead, checked bool)
	// Limit receives the newer metadata, or nil if there is none or the store does not respond in time.
	Limit func(*metadata.Image)
}

// Run returns when ctx ends.
func (s Superseded) Run(ctx context.Context) {
	// Once the bucket was ahead, only its backup lifts the limit: an outage of the store must not.
	suspect, known := false, false
	for deadline := time.Now().Add(bucketPatience); ctx.Err() == nil; {
		pause := retryInterval
		switch ahead, checked := s.Ahead(); {
		case !checked && !s.Joined():
			deadline, pause = time.Now().Add(bucketPatience), pollInterval
		case !checked && time.Now().Before(deadline):
			pause = pollInterval
		case !ahead && !suspect:
			known = false
			s.Limit(nil)
		case !ahead || !known: // No broker changes a bucket that is ahead, so one read suffices.
			later, err := s.read(ctx)
			suspect, known = later != nil || err != nil, err == nil
			if err != nil {
				s.Logger.Warn("failed to read the credentials and ACLs in the newer backup", "error", err)
			} else {
				s.Limit(later)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// read returns nil if the cluster continues the backup's history, as when only a broker's volume is old.
func (s Superseded) read(ctx context.Context) (*metadata.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	backup, err := points.LatestMetadata(ctx, s.Own)
	if errors.Is(err, points.ErrNoBackup) || err == nil && marks.TermsOf(s.Image()).Agrees(marks.TermsOf(backup.Image)) {
		return nil, nil
	}
	return backup.Image, err
}
