package replicas

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
)

// checkpointer writes the replicas' offsets to the checkpoint files. It is safe for concurrent use. At shutdown, stop
// persisting after the replicas are closed, and then call checkpoint.
type checkpointer struct {
	env    *host.Env
	hosted *hostedReplicas
	store  *logdir.Checkpoints
	// A checkpoint takes every replica's mutex, so activity also reveals a produce or fetch that is stuck holding one.
	activity   loop.Activity
	persisting loop.Group // the goroutines of persistLogStarts
	kick       chan struct{}

	mu    sync.Mutex        // taken after a replica's
	moved map[*Replica]bool // the replicas whose log start awaits a checkpoint
}

func newCheckpointer(env *host.Env, hosted *hostedReplicas, store *logdir.Checkpoints) *checkpointer {
	return &checkpointer{
		env: env, hosted: hosted, store: store, kick: make(chan struct{}, 1), moved: map[*Replica]bool{},
	}
}

// note records the replica's offsets for the next checkpoint. Its mutex is held, or it is closed.
func (c *checkpointer) note(r *Replica) {
	l := r.partition.Log()
	c.store.Set(r.topic, r.id.Index, r.partition.HighWatermark(), l.FlushedOffset(), l.DurableStartOffset())
	c.store.SetCleanOffset(r.topic, r.id.Index, l.CleanOffset())
}

// run writes the checkpoints every few seconds and then calls afterInterval. It writes log starts as soon as they have
// moved, because DeleteRecords waits for those of the followers.
func (c *checkpointer) run(ctx context.Context, afterInterval func()) {
	ticker := time.NewTicker(c.env.Config.Timing.CheckpointInterval)
	defer ticker.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			c.env.Dir.RefreshSpace()
			err = c.checkpoint()
			afterInterval()
		case <-c.kick:
			err = c.checkpointLogStarts()
		}
		if err != nil {
			c.env.TakeOffline(fmt.Errorf("write the checkpoints: %w", err))
		}
	}
}

// logStartMoved requests a checkpoint of the replica's log start. The replica's mutex is held.
func (c *checkpointer) logStartMoved(r *Replica) {
	c.store.SetLogStart(r.topic, r.id.Index, r.partition.Log().DurableStartOffset())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.moved[r] = true
	loop.Wake(c.kick)
}

func (c *checkpointer) takeMoved() map[*Replica]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	taken := c.moved
	c.moved = map[*Replica]bool{}
	return taken
}

// checkpointLogStarts writes the log starts and notifies the replicas that waited for it.
func (c *checkpointer) checkpointLogStarts() error {
	moved := c.takeMoved()
	if err := c.writeLogStarts(); err != nil {
		return err
	}
	for r := range moved {
		// The value is read under the replica's mutex, so a truncation cannot lower it in between.
		r.do(func(now ident.Instant, p *exec.Partition) {
			p.LogStartCheckpointed(now, c.store.WrittenLogStart(r.topic, r.id.Index))
		})
	}
	return nil
}

// writeLogStarts makes the current log start offsets durable.
func (c *checkpointer) writeLogStarts() error {
	if c.env.Dir.Offline() != nil {
		return errOffline
	}
	return c.store.WriteFile(log.LogStartCheckpointFile)
}

// checkpoint records every replica's offsets and writes the files.
func (c *checkpointer) checkpoint() error {
	if c.env.Dir.Offline() != nil {
		return nil
	}
	c.hosted.each(func(r *Replica) {
		c.activity.Begin()
		defer c.activity.Idle()
		r.mu.Lock()
		defer r.mu.Unlock()
		if !r.closed { // else it may be forgotten already
			c.note(r)
		}
	})
	return c.store.Write()
}

// persistLogStarts implements Manager.PersistLogStarts.
func (c *checkpointer) persistLogStarts(done func(error)) {
	started := c.persisting.Go(func() {
		err := c.writeLogStarts()
		if err != nil {
			c.env.TakeOffline(fmt.Errorf("write the log start offset checkpoint: %w", err))
		}
		done(err)
	})
	if !started {
		done(errors.New("the node is shutting down"))
	}
}
