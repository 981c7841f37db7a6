package replicas

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/node/internal/replicas/host"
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
	env      *host.Env
	opener   *logOpener
	opened   func(*opening, *Replica, error) // receives each result, with no lock held
	progress *recoveryProgress
	ctx      context.Context
	cancel   context.CancelFunc
	working  sync.WaitGroup

	// Guarded by applier.mu. The directory names the opening: a topic that is deleted and made again under the
	// same name waits for it.
	underWay map[string]*opening
	waiting  int  // of the first ones
	allFirst bool // they have all been named

	mu      sync.Mutex
	queue   []*opening
	workers int
}

func newOpenings(env *host.Env, opener *logOpener, opened func(*opening, *Replica, error)) *openings {
	ctx, cancel := context.WithCancel(context.Background())
	return &openings{
		env: env, opener: opener, opened: opened,
		progress: newRecoveryProgress(), ctx: ctx, cancel: cancel, underWay: map[string]*opening{},
	}
}

// stop ends the workers, in the middle of a recovery too. Nothing may be opened any more.
func (q *openings) stop() {
	q.mu.Lock() // enqueue checks the context and starts a worker in one step
	q.cancel()
	q.mu.Unlock()
	q.working.Wait()
}

// open has a partition's log opened, or created. applier.mu is held.
func (q *openings) open(topic string, id ident.TopicPartition) {
	o := &opening{topic: topic, id: id, dir: filepath.Join(q.env.Config.DataDir, log.DirName(topic, id.Index))}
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

// occupy has openings of the directory wait; whoever frees it looks at what metadata says then. applier.mu is held.
func (q *openings) occupy(topic string, id ident.TopicPartition, dir string) {
	q.underWay[dir] = &opening{topic: topic, id: id, dir: dir}
}

// startFirst begins with the logs that are there when the node starts. After an unclean stop it measures first what
// is to be read, and takes the largest first, so that the last one does not keep everybody waiting. applier.mu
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

// firstDone says whether all logs are open that the node had to open when it started. applier.mu is held.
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

// errOffline says that nothing is opened in a directory that is offline.
var errOffline = errors.New("the data directory is offline")
