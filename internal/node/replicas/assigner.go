package replicas

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// maxAssignments is how many replicas one AssignReplicasToDirs names, as in Kafka.
const maxAssignments = 2250

// assigner reports to the active controller which replicas are corrupt and which are intact again
// (AssignReplicasToDirs, KIP-858). It batches all waiting assignments, has one request in flight, and retries until the
// controller accepts them.
type assigner struct {
	env        *host.Env
	controller Controller
	session    Session

	mu       sync.Mutex
	waiting  map[*Replica]int // with the sequence number of each one's latest request
	sequence int
	kick     chan struct{}

	lastError string // the last logged error; used only by the loop
}

func newAssigner(env *host.Env, c Controller, s Session) *assigner {
	return &assigner{env: env, controller: c, session: s, waiting: map[*Replica]int{}, kick: make(chan struct{}, 1)}
}

// want queues the replica's directory assignment. The replica's mutex is held.
func (a *assigner) want(r *Replica) {
	a.mu.Lock()
	a.sequence++
	a.waiting[r] = a.sequence
	a.mu.Unlock()
	loop.Wake(a.kick)
}

// settled removes the replica from the queue, unless it has been queued again since. It may have been re-replicated
// while the request was in flight, and then needs another assignment.
func (a *assigner) settled(w queuedAssignment) {
	a.mu.Lock()
	if a.waiting[w.Replica] == w.sequence {
		delete(a.waiting, w.Replica)
	}
	a.mu.Unlock()
}

// queuedAssignment is a queued replica with the sequence number of its request.
type queuedAssignment struct {
	*Replica
	sequence int
}

// count returns the number of queued replicas.
func (a *assigner) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.waiting)
}

func (a *assigner) run(ctx context.Context) {
	for {
		again := a.send(ctx)
		var retry <-chan time.Time
		if again {
			retry = time.After(a.env.Config.Timing.RetryBackoff)
		}
		select {
		case <-ctx.Done():
			return
		case <-a.kick:
		case <-retry:
		}
	}
}

// assignments returns the assignments to send now, by directory.
func (a *assigner) assignments() map[ident.UUID][]queuedAssignment {
	a.mu.Lock()
	var queued []queuedAssignment
	for r, sequence := range a.waiting {
		queued = append(queued, queuedAssignment{r, sequence})
	}
	a.mu.Unlock()
	slices.SortFunc(queued, func(x, y queuedAssignment) int { return x.id.Compare(y.id) })
	out := map[ident.UUID][]queuedAssignment{}
	n := 0
	for _, r := range queued {
		switch wish := r.directoryWish(); {
		case wish == replication.NoAssignment:
			a.settled(r)
		case n == maxAssignments:
		case wish == replication.AssignLost:
			out[ident.LostDirectory] = append(out[ident.LostDirectory], r)
			n++
		default:
			out[a.env.Config.DirectoryID] = append(out[a.env.Config.DirectoryID], r)
			n++
		}
	}
	return out
}

// directoryWish returns the directory assignment that the replica needs.
func (r *Replica) directoryWish() replication.DirectoryAssignment {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return replication.NoAssignment
	}
	return r.partition.Core().DirectoryAssignment()
}

// send sends the waiting assignments, and reports whether any must be retried.
func (a *assigner) send(ctx context.Context) (again bool) {
	assignments := a.assignments()
	if len(assignments) == 0 {
		return false
	}
	if a.session.Epoch() < 0 {
		return true
	}
	resp, err := a.request(ctx, assignments)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
		if errors.Is(err, kerr.StaleBrokerEpoch) {
			a.session.Wake() // a heartbeat detects the stale epoch, and the broker re-registers
		}
	}
	if err != nil {
		if err.Error() != a.lastError && ctx.Err() == nil {
			a.lastError = err.Error()
			a.env.Logger.Info("AssignReplicasToDirs failed; retrying", "error", err)
		}
		return true
	}
	a.lastError = ""
	codes := map[ident.TopicPartition]int16{}
	for _, dir := range resp.Directories {
		for _, topic := range dir.Topics {
			for _, p := range topic.Partitions {
				codes[ident.TopicPartition{Topic: topic.TopicID, Index: p.Partition}] = p.ErrorCode
			}
		}
	}
	for _, replicas := range assignments {
		for _, r := range replicas {
			code, responded := codes[r.id]
			switch {
			case !responded:
				again = true
			case code == 0, code == kerr.UnknownTopicID.Code, code == kerr.UnknownTopicOrPartition.Code,
				code == kerr.NotLeaderForPartition.Code:
				// Accepted, or the replica no longer exists. After the metadata update, it queues itself again if
				// necessary.
				a.settled(r)
			default:
				again = true
			}
		}
	}
	return again
}

func (a *assigner) request(
	ctx context.Context, assignments map[ident.UUID][]queuedAssignment,
) (*kmsg.AssignReplicasToDirsResponse, error) {
	req := kmsg.NewPtrAssignReplicasToDirsRequest()
	req.BrokerID, req.BrokerEpoch = int32(a.env.Config.NodeID), a.session.Epoch()
	for id, replicas := range assignments {
		dir := kmsg.NewAssignReplicasToDirsRequestDirectory()
		dir.ID = id
		for _, r := range replicas { // in the order of their topics
			if n := len(dir.Topics); n == 0 || dir.Topics[n-1].TopicID != r.id.Topic {
				topic := kmsg.NewAssignReplicasToDirsRequestDirectoryTopic()
				topic.TopicID = r.id.Topic
				dir.Topics = append(dir.Topics, topic)
			}
			part := kmsg.NewAssignReplicasToDirsRequestDirectoryTopicPartition()
			part.Partition = r.id.Index
			topic := &dir.Topics[len(dir.Topics)-1]
			topic.Partitions = append(topic.Partitions, part)
		}
		req.Directories = append(req.Directories, dir)
	}
	response, err := a.controller.Request(ctx, ctrlclient.LaneDirectories, req)
	if err != nil {
		return nil, err
	}
	resp, ok := response.(*kmsg.AssignReplicasToDirsResponse)
	if !ok {
		return nil, errors.New("unexpected response type for AssignReplicasToDirs")
	}
	return resp, nil
}
