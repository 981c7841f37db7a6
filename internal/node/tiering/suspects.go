package tiering

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

const (
	// maxSuspectInterval is below pinPatience, so that a new restore point can wait for the leader's repair.
	maxSuspectInterval = 15 * time.Second
	// maxQueuedSuspects is more than one step of a verification can find. A later read reports those that do not fit.
	maxQueuedSuspects = 256
	// suspectRepeat limits how often a broker reports one object. A restore that waits for it reads it every 10 s, and
	// each new report starts a check of all restore points.
	suspectRepeat = 10 * time.Minute
)

// Suspect reports that a read has found an object of the cluster's own prefix missing or corrupt. It does not block.
func (s *Service) Suspect(key string) {
	select {
	case s.suspected <- key:
	default:
	}
}

// suspectInSource is Suspect for a key of a partition that a topic is restored from. Another cluster's prefix is only read.
func (s *Service) suspectInSource(origin marks.Origin, id ident.TopicPartition, key string) {
	if store, err := s.o.Open(origin.Bucket, origin.Prefix); err == nil && store == s.unmarked {
		s.Suspect(layout.PartitionDir(id) + key)
	}
}

// suspectWatcher stores this broker's reports, and acts on those of all brokers. One goroutine uses it.
type suspectWatcher struct {
	s *Service
	// unstored has the keys to report, and storedAt when others were reported.
	unstored map[string]bool
	storedAt map[string]ident.Instant
	// known is the last listing.
	known points.Suspects
	// cleared has the names that each archiver's manifest does not list, or whose objects are intact.
	cleared map[*partition][]string
}

func (s *Service) watchSuspects() {
	w := suspectWatcher{s: s, unstored: map[string]bool{}, storedAt: map[string]ident.Instant{}}
	ticker := time.NewTicker(min(maxSuspectInterval, time.Duration(s.o.Config.BackupIntervalMillis)*time.Millisecond))
	defer ticker.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case key := <-s.suspected:
			if w.enqueue(key); len(s.suspected) > 0 || len(w.unstored) == 0 {
				continue
			}
		case <-ticker.C:
		}
		if !s.owned.Load() {
			continue
		}
		if err := errors.Join(w.store(s.ctx), w.follow(s.ctx)); err != nil { // The check of the bucket reports an outage.
			s.o.Logger.Debug("failed to handle the reports of corrupt objects; retrying", "error", err)
		}
	}
}

func (w *suspectWatcher) enqueue(key string) {
	now := w.s.o.Clock.Now()
	maps.DeleteFunc(w.storedAt, func(_ string, at ident.Instant) bool { return now.Sub(at) >= suspectRepeat })
	if _, recent := w.storedAt[key]; !recent && len(w.unstored)+len(w.storedAt) < points.MaxSuspects {
		w.unstored[key] = true
	}
}

func (w *suspectWatcher) store(ctx context.Context) error {
	for key := range w.unstored {
		if err := points.AddSuspect(ctx, w.s.o.Own, key); err != nil {
			return err
		}
		w.s.o.Logger.Warn("an object in the bucket is missing or corrupt", "key", key)
		delete(w.unstored, key)
		w.storedAt[key] = w.s.o.Clock.Now()
	}
	return nil
}

// follow makes the check of the restore points due for a new report, and passes the reports on to this broker's archivers.
func (w *suspectWatcher) follow(ctx context.Context) error {
	reports, err := points.ListSuspects(ctx, w.s.o.Own)
	if err != nil {
		return err
	}
	for key, at := range reports {
		if !w.known[key].Equal(at) {
			w.s.points.collectAt.Store(0)
			w.cleared = nil
		}
	}
	w.known = reports
	cleared := map[*partition][]string{}
	for id, names := range reports.Extents() {
		if p := w.s.partition(id); p != nil {
			var partitionErr error
			cleared[p], partitionErr = checkSuspects(ctx, p, names, w.cleared[p])
			err = errors.Join(err, partitionErr)
		}
	}
	w.cleared = cleared
	return err
}

// checkSuspects reads the reported objects of a partition, and passes the first invalid one to its archiver, which
// uploads the log again from there. It adds the names that need no further check to cleared.
func checkSuspects(ctx context.Context, p *partition, names, cleared []string) ([]string, error) {
	history, known := p.archiver.History()
	if !known {
		return cleared, nil
	}
	slices.Sort(names) // by offset
	for _, name := range names {
		if slices.Contains(cleared, name) {
			continue
		}
		e, listed, err := history.Extent(ctx, name)
		if listed && history.Missing.Contains(e.End-1) {
			continue
		} else if listed {
			err = history.Verify(ctx, e)
		}
		if errors.Is(err, layout.ErrInvalid) {
			if p.archiver.Suspect(err); listed {
				break
			}
		} else if err != nil {
			return cleared, err
		} else {
			cleared = append(cleared, name)
		}
	}
	return cleared, nil
}
