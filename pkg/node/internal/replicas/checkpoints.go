package replicas

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
)

// noteCheckpoints records the replica's offsets for the next checkpoint. Its mutex is held, or it is closed.
func (r *Replica) noteCheckpoints() {
	c := r.manager.checkpoints
	l := r.partition.Log()
	c.Set(r.topic, r.id.Index, r.partition.HighWatermark(), l.FlushedOffset(), l.DurableStartOffset())
	c.SetCleanOffset(r.topic, r.id.Index, l.CleanOffset())
}

// checkpointLoop writes the checkpoints every few seconds, and log starts as soon as they have moved, because
// DeleteRecords waits for those of the followers.
func (m *Manager) checkpointLoop(ctx context.Context) {
	ticker := time.NewTicker(m.cfg.Timing.CheckpointInterval)
	defer ticker.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			m.dir.RefreshSpace()
			err = m.checkpoint()
			m.applying.Lock()
			m.allFlushed()
			m.applying.Unlock()
		case <-m.logStarts.moved:
			err = m.checkpointLogStarts()
		}
		if err != nil {
			m.takeOffline(fmt.Errorf("write the checkpoints: %w", err))
		}
	}
}

// logStartWriter collects the replicas whose log start awaits a checkpoint.
type logStartWriter struct {
	moved chan struct{}

	mu       sync.Mutex
	replicas map[*Replica]bool
}

func newLogStartWriter() *logStartWriter {
	return &logStartWriter{moved: make(chan struct{}, 1), replicas: map[*Replica]bool{}}
}

// add may be called with the replica's mutex held.
func (w *logStartWriter) add(r *Replica) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.replicas[r] = true
	loop.Wake(w.moved)
}

func (w *logStartWriter) take() map[*Replica]bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	taken := w.replicas
	w.replicas = map[*Replica]bool{}
	return taken
}

// checkpointLogStarts writes the log starts and notifies the replicas that waited for it.
func (m *Manager) checkpointLogStarts() error {
	moved := m.logStarts.take()
	if err := m.writeLogStarts(); err != nil {
		return err
	}
	for r := range moved {
		// The value is read under the replica's mutex, so a truncation cannot lower it in between.
		r.do(func(now ident.Instant, p *exec.Partition) {
			p.LogStartCheckpointed(now, m.checkpoints.WrittenLogStart(r.topic, r.id.Index))
		})
	}
	return nil
}

// writeLogStarts makes durable where the logs start by now.
func (m *Manager) writeLogStarts() error {
	if m.dir.Offline() != nil {
		return errOffline
	}
	return m.checkpoints.WriteFile(log.LogStartCheckpointFile)
}

// sealedFlushLoop flushes logs whose last flush lies before their last segment, one after the other, so that the
// recovery points follow. Chores that had to wait, for a reader to let go of a dropped segment, come up again with it. It
// has a loop of its own: no checkpoint waits for the disk to write gigabytes.
func (m *Manager) sealedFlushLoop(ctx context.Context) {
	loop.Every(ctx, m.cfg.Timing.CheckpointInterval, func() {
		m.eachReplica(func(r *Replica) {
			if r.hasOldSegments.Load() && ctx.Err() == nil {
				r.flushSealed()
			}
		})
	})
}

// checkpoint notes where every replica stands and writes the files.
func (m *Manager) checkpoint() error {
	if m.dir.Offline() != nil {
		return nil
	}
	m.eachReplica(func(r *Replica) {
		m.activity.checkpoints.Begin()
		defer m.activity.checkpoints.Idle()
		r.mu.Lock()
		defer r.mu.Unlock()
		if !r.closed { // else it may be forgotten already
			r.noteCheckpoints()
		}
	})
	return m.checkpoints.Write()
}
