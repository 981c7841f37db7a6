package queues

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/share"
)

// partition is one group's use of one partition, within one leader epoch.
type partition struct {
	*Service
	queue   *queue
	id      ident.TopicPartition
	topic   string
	replica *replicas.Replica
	epoch   ident.Epoch
	waiters waiters
	// ended is set with closed, for those who do not hold the mutex.
	ended atomic.Bool

	mu sync.Mutex
	// core is nil until the state is loaded. After closed is set, it is only read.
	core   *share.Partition
	closed error
	// progress is closed and replaced when a write is stored, and closed when the partition is.
	progress chan struct{}
	watch    replicas.Watch
	memory   reservation
	timer    *time.Timer
	deadline ident.Instant // of the timer
	// storing is set while the queue has the partition to load or store, and sending while a goroutine writes its dead
	// letters.
	storing, sending bool
	// users counts the sessions that have the partition.
	users      int
	isolations isolations
	health     health
}

func newPartition(
	q *queue, id ident.TopicPartition, topic string, replica *replicas.Replica, epoch ident.Epoch, principal string,
) *partition {
	now := q.service.o.Clock.Now()
	return &partition{
		Service: q.service, queue: q, id: id, topic: topic, replica: replica, epoch: epoch, progress: make(chan struct{}),
		memory: reservation{principal: principal}, deadline: ident.Never, health: health{used: now, flowing: now},
		isolations: isolations{},
	}
}

// attached prepares the partition for another session. The group may have been empty and reset since it was last used.
func (p *partition) attached() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users++; p.closed != nil {
		return
	}
	if p.core != nil {
		p.core.Pause()
	}
	p.follow()
}

// detach reverses Service.attach. It accepts a nil partition.
func (p *partition) detach() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users--; p.closed == nil {
		p.follow()
	}
}

// change calls f with the core, unless the partition is loading or closed, and then lets a fetch look for records.
func (p *partition) change(f func(*share.Partition)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.core == nil || p.closed != nil {
		return
	}
	p.core.Config = p.queue.config()
	f(p.core)
	p.follow()
	p.waiters.wake()
}

// follow starts the work that the core needs. It closes a partition without work and without users, whose memory no
// session pays for. The mutex is held, and the partition is open.
func (p *partition) follow() {
	if !p.storing && (p.core == nil || p.core.HasWrites()) {
		p.storing = true
		p.queue.schedule(p)
	}
	if p.core == nil {
		p.resize(&p.memory, partitionBytes, forced)
		return
	}
	// The reservation covers the window, and shrinks only when that is empty, because its slice does not.
	if p.core.End() == p.core.Start() {
		p.resize(&p.memory, partitionBytes, forced)
	}
	p.isolations.settle(p.o.Clock.Now(), p.core)
	if p.core.Abandoned > 0 {
		p.abandoned.Add(float64(p.core.Abandoned))
		p.core.Abandoned = 0
	}
	if !p.sending && p.core.HasLetters() {
		p.sending = p.workers.Go(p.sendLetters)
	}
	if next := p.core.NextDeadline(); next < p.deadline { // a timer that fires early sets itself again
		if p.deadline = next; p.timer != nil {
			p.timer.Stop()
		}
		p.timer = time.AfterFunc(p.o.Clock.Until(next), p.tick)
	}
	if p.users == 0 && !p.core.HasWrites() && !p.core.HasLetters() && p.core.NextDeadline() == ident.Never {
		p.closeLocked(errReload)
	}
}

func (p *partition) tick() {
	p.change(func(core *share.Partition) {
		p.deadline = ident.Never
		core.Tick(p.o.Clock.Now())
	})
}

// reserve reports whether the partition has the memory for a window. The mutex is held.
func (p *partition) reserve(window int, u urgency) bool {
	bytes := partitionBytes + int64(max(window-minWindow, 0))*share.SlotBytes
	return bytes <= p.memory.bytes || p.resize(&p.memory, bytes, u)
}

func (p *partition) close(cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLocked(cause)
}

// closeLocked discards the locks and the changes that are not stored. cause is errReload or a *kerr.Error.
func (p *partition) closeLocked(cause error) {
	if p.closed != nil {
		return
	}
	p.closed = cause
	p.remove(p)
	p.ended.Store(true)
	close(p.progress)
	if p.timer != nil {
		p.timer.Stop()
	}
	if p.core != nil {
		p.core.Discard() // an idle session may keep referring to the partition
	}
	for holder := range p.isolations {
		p.isolations.end(holder)
	}
	p.watch.Cancel()
	p.resize(&p.memory, 0, forced)
	p.waiters.wakeAll()
}

// bounds returns the log start and the high watermark. If the leader epoch has ended, it closes the partition. The mutex
// is held.
func (p *partition) bounds() (start, committed ident.Offset, ok bool) {
	start, committed, _, err := p.replica.Bounds(p.epoch)
	if err != nil {
		cause := error(kerr.NotLeaderForPartition)
		if _, replica, epoch, code := p.led(p.id); code != nil {
			cause = code
		} else if epoch != p.epoch || replica != p.replica {
			cause = errReload
		}
		p.closeLocked(cause)
	}
	return start, committed, err == nil
}

var errNoMemory = errors.New("the broker, or the principal's share of it, has no memory for the window; " +
	"raise the memory limit")

// start creates the core from the stored state. After an error, the state is loaded again.
func (p *partition) start(state share.State) error {
	config := p.queue.config()
	state, err := p.locate(state, config)
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, _, leads := p.bounds(); !leads || p.closed != nil {
		return nil
	}
	if err != nil {
		return err
	}
	core := share.NewPartition(state, p.epoch, config)
	if !p.reserve(int(core.End()-core.Start()), needed) {
		return errNoMemory
	}
	p.core, p.storing = core, false
	p.follow()
	return nil
}

// locate fits a stored state to this leader's log. It can wait for the bucket.
func (p *partition) locate(state share.State, config share.Config) (share.State, error) {
	if state.Start == ident.UnknownOffset {
		var err error
		state.Start, err = p.resolve(config)
		return state, err
	}
	_, _, end, err := p.replica.Bounds(p.epoch)
	if err != nil {
		return state, err
	}
	if state.LeaderEpoch != ident.UnknownEpoch {
		// Beyond the end of the writer's epoch, this log has other records than the writer delivered (KIP-320).
		if written, code := p.replica.EpochEnd(p.epoch, state.LeaderEpoch); code == replication.None && written.End >= 0 {
			end = min(end, written.End)
		}
	}
	return state.TruncatedTo(end), nil
}

// resolve returns the offset at which a group starts.
func (p *partition) resolve(config share.Config) (ident.Offset, error) {
	timestamps, isolation := []int64{replicas.TimestampLatest}, replicas.ReadUncommitted
	if config.ReadCommitted {
		isolation = replicas.ReadCommitted
	}
	// In a Mirror's copy, the group's own start offset may still be on its way, and a later one would prevail over it.
	if config.Reset == share.Earliest || mirrorlink.Of(p.o.Replicas.Image(), p.topic).State.Copies() {
		timestamps[0] = replicas.TimestampEarliest
	} else if config.Reset >= 0 {
		// The end is read first, so that no record fits between the two results.
		timestamps = append(timestamps, max(p.o.Clock.WallMillis()-time.Duration(config.Reset).Milliseconds(), 0))
	}
	start := ident.UnknownOffset
	for _, timestamp := range timestamps {
		found, code := p.replica.ListOffset(p.ctx, p.epoch, timestamp, isolation, p.o.Replicas.DecompressionJob(p.ctx))
		if code != nil {
			return start, fmt.Errorf("resolve share.auto.offset.reset: %w", code)
		}
		if found.Offset >= 0 && (start < 0 || found.Offset < start) {
			start = found.Offset
		}
	}
	return start, nil
}
