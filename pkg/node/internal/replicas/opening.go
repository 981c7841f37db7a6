package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/logdir"
	"github.com/highwater-io/highwater/pkg/nodefact"
	"github.com/highwater-io/highwater/pkg/replication"
)

// A log that is new or has little to scan mostly waits for syncs, which the file system and the disk combine if they are concurrent.
const smallLogBytes, smallLogWorkers = 256 << 10, 16

// opening is a replica whose log is being opened.
type opening struct {
	topic string
	id    ident.TopicPartition
	dir   string
	first bool  // one of those that the node waits for before it asks to be unfenced
	bytes int64 // that a recovery will read, as far as the sizes of the files tell
	small bool  // known to be new, or to have at most smallLogBytes to scan
}

// openings opens logs, a few at a time (see limit), in goroutines that live as long as there
// are any to be opened. Nothing else waits for it: after an unclean stop a log may have to be read for minutes.
// Meanwhile metadata is followed; a replica that is not wanted any more goes as soon as it is open.
type openings struct {
	manager  *Manager
	progress *recoveryProgress
	ctx      context.Context
	cancel   context.CancelFunc
	working  sync.WaitGroup
	dataDir  groupSync // makes new directories durable

	// Guarded by Manager.applying. The directory names the opening: a topic that is deleted and made again under the
	// same name waits for it.
	underWay map[string]*opening
	waiting  int  // of the first ones
	allFirst bool // they have all been named

	mu      sync.Mutex
	queue   []*opening
	workers int
}

func newOpenings(m *Manager) *openings {
	ctx, cancel := context.WithCancel(context.Background())
	return &openings{manager: m, progress: newRecoveryProgress(), ctx: ctx, cancel: cancel, underWay: map[string]*opening{}}
}

// stop ends the workers, in the middle of a recovery too. Nothing may be opened any more.
func (q *openings) stop() {
	q.mu.Lock() // enqueue checks the context and starts a worker in one step
	q.cancel()
	q.mu.Unlock()
	q.working.Wait()
}

// open has a partition's log opened, or created. Manager.applying is held.
func (q *openings) open(topic string, id ident.TopicPartition) {
	o := &opening{topic: topic, id: id, dir: filepath.Join(q.manager.cfg.DataDir, log.DirName(topic, id.Index))}
	if q.underWay[o.dir] != nil {
		return // opened looks at what metadata says then
	}
	q.underWay[o.dir] = o
	if !q.allFirst {
		o.first = true
		q.waiting++
		return // startFirst
	}
	o.small = true
	q.enqueue(o)
}

// occupy has openings of the directory wait; whoever frees it looks at what metadata says then. Manager.applying is held.
func (q *openings) occupy(topic string, id ident.TopicPartition, dir string) {
	q.underWay[dir] = &opening{topic: topic, id: id, dir: dir}
}

// startFirst begins with the logs that are there when the node starts. After an unclean stop it measures first what
// is to be read, and takes the largest first, so that the last one does not keep everybody waiting. Manager.applying
// is held.
func (q *openings) startFirst() {
	q.allFirst = true
	var first []*opening
	for _, o := range q.underWay {
		first = append(first, o)
	}
	if len(first) == 0 {
		return
	}
	q.working.Go(func() {
		q.measure(first)
		slices.SortFunc(first, func(a, b *opening) int {
			return cmp.Or(-cmp.Compare(a.bytes, b.bytes), cmp.Compare(a.dir, b.dir))
		})
		q.enqueue(first...)
	})
}

func (q *openings) measure(first []*opening) {
	m := q.manager
	if m.cleanStart {
		q.progress.begin(len(first), 0)
		return
	}
	var total int64
	for _, o := range first {
		// Whatever is wrong with the files, opening the log will tell.
		o.bytes, _ = log.RecoveryBytes(m.dir, o.dir, m.checkpoints.RecoveryPoint(o.topic, o.id.Index))
		o.small = o.bytes <= smallLogBytes
		total += o.bytes
	}
	q.progress.begin(len(first), total)
	if total > 0 {
		m.logger.Info("recovering logs after an unclean shutdown", "logs", len(first), "bytes", total, "threads", m.cfg.RecoveryThreads)
	}
}

// firstDone says whether all logs are open that the node had to open when it started. Manager.applying is held.
func (q *openings) firstDone() bool { return q.allFirst && q.waiting == 0 }

func (q *openings) enqueue(list ...*opening) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queue = append(q.queue, list...)
	q.startWorkers()
}

// limit is the number of workers for the next log. It requires the mutex.
func (q *openings) limit() int {
	if len(q.queue) > 0 && q.queue[0].small {
		return max(q.manager.cfg.RecoveryThreads, smallLogWorkers)
	}
	return max(q.manager.cfg.RecoveryThreads, 1)
}

// startWorkers requires the mutex.
func (q *openings) startWorkers() {
	for q.workers < min(len(q.queue), q.limit()) && q.ctx.Err() == nil {
		q.workers++
		q.working.Go(q.work)
	}
}

func (q *openings) next() *opening {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == 0 || q.workers > q.limit() || q.ctx.Err() != nil {
		q.workers--
		return nil
	}
	o := q.queue[0]
	q.queue = q.queue[1:]
	q.startWorkers()
	return o
}

func (q *openings) work() {
	for o := q.next(); o != nil; o = q.next() {
		var scanned int64
		var r *Replica
		err := errOffline
		if q.manager.dir.Offline() == nil {
			r, err = q.manager.openReplica(o, func(bytes int64) error {
				scanned += bytes
				q.progress.scanned(bytes)
				return q.ctx.Err()
			})
		}
		if q.ctx.Err() != nil && r == nil {
			return
		}
		if o.first {
			q.progress.done(o.bytes - scanned)
		}
		q.manager.opened(o, r, err)
	}
}

// errOffline says that nothing is opened in a directory that is offline.
var errOffline = errors.New("the data directory is offline")

// opened takes over a replica whose log is open, or why it can't be opened, and does what metadata says by now.
func (m *Manager) opened(o *opening, r *Replica, err error) {
	m.applying.Lock()
	defer m.applying.Unlock()
	defer m.noteProgress()
	q := m.openings
	delete(q.underWay, o.dir)
	if o.first {
		q.waiting--
	}
	image := m.Image()
	switch {
	case r != nil:
		m.replicas.Store(o.id, r)
		m.replicaCount.Add(1)
		if failure := m.dir.Offline(); failure != nil {
			r.failDir(failure) // that may have happened meanwhile, and not have found it
		}
	case errors.Is(err, errOffline):
	default:
		m.takeOffline(fmt.Errorf("open the replica %s-%d: %w", o.topic, o.id.Index, err))
	}
	m.applyDirectory(image, o.topic, o.id)
	if r == nil {
		m.removeUnopened(image, o.topic, o.id)
	}
	if o.first && q.firstDone() {
		m.firstOpened(image)
	}
}

// applyDirectory does what the image says of a partition, and of another one of its name, whose directory was in use.
// Manager.applying is held.
func (m *Manager) applyDirectory(image *metadata.Image, topic string, id ident.TopicPartition) {
	m.applyPartition(image, id)
	if namesake, ok := image.Topic(topic); ok && namesake.ID != id.Topic {
		if _, ok := namesake.Partition(id.Index); ok {
			m.applyPartition(image, ident.TopicPartition{Topic: namesake.ID, Index: id.Index})
		}
	}
}

// firstOpened goes on when the logs are open that were there at the start. Manager.applying is held.
func (m *Manager) firstOpened(image *metadata.Image) {
	if logs, bytes, took := m.openings.progress.end(); bytes > 0 && m.dir.Offline() == nil {
		m.logger.Info("log recovery completed", "logs", logs, "bytes", bytes, "took", took.Round(time.Millisecond))
	}
	m.clearStrays(image)
	m.session.MetadataApplied(image, true)
}

// openReplica opens the partition's log, or creates it. A directory of the same name that belongs to another topic
// (one that was deleted while this node was down) is moved aside first.
func (m *Manager) openReplica(o *opening, progress func(bytes int64) error) (*Replica, error) {
	claimed, err := m.claimDirectory(o)
	if err != nil {
		return nil, err
	}
	values := m.TopicValues(m.Image(), o.topic)
	recoveryPoint, known := m.checkpoints.LookupRecoveryPoint(o.topic, o.id.Index)
	committed, start := m.checkpoints.HighWatermark(o.topic, o.id.Index), m.checkpoints.LogStart(o.topic, o.id.Index)
	// Opening marks missing segments as corrupt only up to the checkpoints, which a crash leaves behind the log, and that mark does
	// not make a tiered leader recover from the bucket. Opening also creates a segment, so the check must come first.
	if o.first && (known || start > 0) && (!m.cleanStart || values.RemoteStorage) && m.previousEpoch >= 0 {
		if lost, err := log.LacksSegments(m.dir, o.dir, recoveryPoint); err != nil {
			return nil, err
		} else if lost {
			m.restartUnclean("a replica's segments are missing", "topic", o.topic, "index", o.id.Index, "dir", o.dir)
		}
	}
	partition, recovery, err := exec.OpenPartition(exec.PartitionConfig{
		FS: m.dir, Dir: o.dir, Topic: o.topic, ID: o.id,
		Log: log.Config{
			Settings:      logSettings(values),
			WallMillis:    m.clock.WallMillis,
			Files:         m.files,
			StartOffset:   start,
			RecoveryPoint: recoveryPoint,
			CleanOffset:   m.checkpoints.CleanOffset(o.topic, o.id.Index),
			// A clean stop leaves the recovery point of every log that it closed. One without was not open then, and
			// nobody knows how it was left; nor one whose directory did not say that it was there.
			CleanShutdown: m.cleanStart && known && !claimed,
			LowerCheckpoints: func(recoveryPoint, logStart ident.Offset) error {
				return m.checkpoints.Lower(o.topic, o.id.Index, recoveryPoint, logStart)
			},
			CoordinatorLog:        o.topic == coordinatortopic.Offsets,
			IndexAborts:           coordinatortopic.TransactionsFromKafka(m.Image()),
			Progress:              progress,
			ProducerBudget:        m.producerBudget(),
			VerifyTimestampsApart: true,
		},
		Replication: replication.Config{
			Self: m.cfg.NodeID, LagTimeMax: m.cfg.ReplicaLagTimeMax,
			HighWatermark: committed,
		},
		Cluster: m, MaxMessageBytes: int(values.MaxMessageBytes), Flush: flushPolicy(values), FlushApart: true, ScrubApart: true,
		ChoresApart: true, CheckpointApart: true,
		TimestampAfterMaxMs: values.TimestampAfterMaxMs,
	})
	if err != nil {
		return nil, err
	}
	if recovery.Repaired() {
		for _, repair := range recovery.Repairs {
			m.logger.Warn("log recovery made a repair", "topic", o.topic, "index", o.id.Index, "repair", repair)
		}
		m.facts.Add(nodefact.Fact{
			Kind: nodefact.LogRecovered, Time: m.clock.Wall().UTC(), TopicID: o.id.Topic, Topic: o.topic, Index: o.id.Index,
			Replica: m.cfg.NodeID, Message: fmt.Sprint(recovery.Repairs),
		})
	}
	// Under flush: Always a follower may know of a high watermark beyond what it has flushed, and never answered for that.
	if end := partition.Log().EndOffset(); end < committed && m.previousEpoch >= 0 && !flushPolicy(values).Always {
		// The volume has lost its page cache though the machine ran on, so any other log may lack its end too.
		m.restartUnclean("a log ends below its high watermark", "topic", o.topic, "index", o.id.Index, "end", end, "highWatermark", committed)
	}
	return newReplica(m, o.topic, o.dir, partition), nil
}

// restartUnclean withdraws the registration's claim that no records were lost, which takes the broker out of every ELR.
func (m *Manager) restartUnclean(finding string, attributes ...any) {
	m.logger.Error(finding+"; restarting to report an unclean shutdown to the controller", attributes...)
	m.keptEpoch.forget()
	m.stop(logdir.ErrReopen)
}

// AwaitOpen waits until no log is being opened. It must not run concurrently with MetadataChanged.
func (m *Manager) AwaitOpen() { m.openings.working.Wait() }
