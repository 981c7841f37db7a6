package replicas

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
)

// A log that is new or has little to scan mostly waits for syncs, which the file system and the disk combine if they
// are concurrent.
const smallLogBytes, smallLogWorkers = 256 << 10, 16

// opening is a replica whose log is being opened.
type opening struct {
	topic string
	id    ident.TopicPartition
	dir   string
	first bool  // must be open before the broker requests unfencing
	bytes int64 // that recovery will read, estimated from the file sizes
	small bool  // known to be new, or to have at most smallLogBytes to scan
}

// openings opens logs in the background, a few at a time (see limit), because recovery after an unclean shutdown can
// take minutes. Its goroutines live only while there is work. Metadata is applied meanwhile, and a replica that is no
// longer assigned is removed as soon as it is open.
type openings struct {
	env      *host.Env
	opener   *logOpener
	opened   func(*opening, *Replica, error) // receives each result, with no lock held
	progress *recoveryProgress
	ctx      context.Context
	cancel   context.CancelFunc
	working  sync.WaitGroup

	// Guarded by applier.mu. The key is the directory, so that a recreated topic waits for its predecessor.
	inProgress map[string]*opening
	waiting    int  // initial logs that are not open yet
	allFirst   bool // all initial logs have been queued

	mu      sync.Mutex
	queue   []*opening
	workers int
}

func newOpenings(env *host.Env, opener *logOpener, opened func(*opening, *Replica, error)) *openings {
	ctx, cancel := context.WithCancel(context.Background())
	return &openings{
		env: env, opener: opener, opened: opened,
		progress: newRecoveryProgress(), ctx: ctx, cancel: cancel, inProgress: map[string]*opening{},
	}
}

// stop ends the workers, and aborts any recovery. No log may be opened afterwards.
func (q *openings) stop() {
	q.mu.Lock() // enqueue checks the context and starts a worker in one step
	q.cancel()
	q.mu.Unlock()
	q.working.Wait()
}

// open queues a partition's log to be opened or created. applier.mu is held.
func (q *openings) open(topic string, id ident.TopicPartition) {
	o := &opening{topic: topic, id: id, dir: filepath.Join(q.env.Config.DataDir, log.DirName(topic, id.Index))}
	if q.inProgress[o.dir] != nil {
		return // opened applies the metadata that is current by then
	}
	q.inProgress[o.dir] = o
	if !q.allFirst {
		o.first = true
		q.waiting++
		return // startFirst
	}
	o.small = true
	q.enqueue(o)
}

// occupy blocks openings of the directory. The caller applies the current metadata when it frees it. applier.mu is
// held.
func (q *openings) occupy(topic string, id ident.TopicPartition, dir string) {
	q.inProgress[dir] = &opening{topic: topic, id: id, dir: dir}
}

// startFirst starts to open the logs that exist at startup. After an unclean shutdown, it takes those with the most
// bytes to scan first, so that no large log starts last and delays the broker. applier.mu is held.
func (q *openings) startFirst() {
	q.allFirst = true
	var first []*opening
	for _, o := range q.inProgress {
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
	if q.opener.cleanStart {
		q.progress.begin(len(first), 0)
		return
	}
	var total int64
	for _, o := range first {
		o.bytes = q.opener.recoveryBytes(o)
		o.small = o.bytes <= smallLogBytes
		total += o.bytes
	}
	q.progress.begin(len(first), total)
	if total > 0 {
		q.env.Logger.Info("recovering logs after an unclean shutdown",
			"logs", len(first), "bytes", total, "threads", q.env.Config.RecoveryThreads)
	}
}

// firstDone reports whether all initial logs are open. applier.mu is held.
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
		return max(q.env.Config.RecoveryThreads, smallLogWorkers)
	}
	return max(q.env.Config.RecoveryThreads, 1)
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
		if q.env.Dir.Offline() == nil {
			r, err = q.opener.openReplica(o, func(bytes int64) error {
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
		q.opened(o, r, err)
	}
}

// errOffline reports that a log cannot be opened because the data directory is offline.
var errOffline = errors.New("the data directory is offline")
