package replicas

import (
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Watcher is notified of changes to a partition on which its fetch is delayed.
type Watcher interface {
	// Changed is called with no replica locked. With wake, the delay is over and the fetch should be evaluated again.
	// Without it, only the high watermark or log start offset moved; only watchers with a session receive these calls.
	// in belongs to the calling goroutine and may be nil.
	Changed(wake bool, in *loop.Inline)
	// Session returns the watcher's fetch session, or nil. It is called with the replica locked and must not block.
	Session() replication.Reader
}

// Watch is one reader's registration at one partition. It remains valid across the requests of a fetch session. The
// zero value is ready; it must not be used concurrently.
type Watch struct {
	replica *Replica          // of the latest Fetch
	token   replication.Token // 0 until the first delay at that replica
	delayed replication.Fetch
	seen    ident.Offset
}

// Fetch reads from r, and returns false if r is closed. The caller releases the records. idle is called with r locked;
// if it returns true, the fetch is delayed on behalf of the watcher's session within the same critical section. in
// receives the tasks of the requests that the fetch completes or wakes.
func (w *Watch) Fetch(
	r *Replica, request exec.Fetch, watcher Watcher, in *loop.Inline, idle func(replication.ReadResult) bool,
) (result exec.FetchResult, open bool) {
	if w.replica != r {
		w.Cancel()
		w.replica = r
	}
	open = r.doInline(in, func(now ident.Instant, p *exec.Partition) {
		result = r.throttledFetch(now, request)
		if idle(result.ReadResult) {
			request.Reader = watcher.Session()
			w.delay(now, request, result.Below, watcher)
		}
	})
	return result, open
}

// Verify verifies the records of the latest Fetch, without the replica's mutex. If they are corrupt, it has their segment
// scanned, which reports the corruption and starts the repair.
func (w *Watch) Verify(records *log.Chunk) error {
	err := records.Verify()
	if err != nil {
		w.replica.suspect(err)
	}
	return err
}

// Delay wakes the watcher when the replica of the latest Fetch has records beyond seen or changes state. It returns
// false if that replica is closed.
func (w *Watch) Delay(request exec.Fetch, seen ident.Offset, watcher Watcher) bool {
	return w.replica.do(func(now ident.Instant, _ *exec.Partition) { w.delay(now, request, seen, watcher) })
}

// delay registers the fetch unless an identical one is registered. The replica's mutex is held.
func (w *Watch) delay(now ident.Instant, request exec.Fetch, seen ident.Offset, watcher Watcher) {
	r := w.replica
	if _, waits := r.fetches[w.token]; waits {
		same := request.Again && w.delayed.Offset == request.Offset &&
			w.delayed.LeaderEpoch == request.LeaderEpoch && w.delayed.LogStart == request.LogStart
		if same && w.seen == seen {
			return
		}
		delete(r.fetches, w.token)
		r.partition.Unpark(now, w.token)
	}
	request.Token = r.token()
	w.token, w.delayed, w.seen = request.Token, request.Fetch, seen
	r.fetches[w.token] = watcher
	r.partition.Park(now, request, seen)
}

// Cancel removes the delayed fetch, if any.
func (w *Watch) Cancel() {
	if w.token == 0 {
		return
	}
	w.replica.do(func(now ident.Instant, p *exec.Partition) {
		if _, waits := w.replica.fetches[w.token]; waits {
			delete(w.replica.fetches, w.token)
			p.Unpark(now, w.token)
		}
	})
	w.token = 0 // at another replica it would identify another fetch
}

// DelayedFetches returns the number of fetches that wait on the replica.
func (r *Replica) DelayedFetches() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.fetches)
}
