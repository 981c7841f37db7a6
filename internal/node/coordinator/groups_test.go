package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// fakeLog stores one batch per offset.
type fakeLog struct {
	mu          sync.Mutex
	batches     [][]byte
	uncommitted int   // batches at the end
	failure     error // of Write
	slow        bool  // Write times out after it has appended
	reads       int
}

func (l *fakeLog) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *fakeLog) Bounds(ident.Epoch) (start, committed, end ident.Offset, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return 0, ident.Offset(len(l.batches) - l.uncommitted), ident.Offset(len(l.batches)), nil
}

func (l *fakeLog) Read(dst []byte, _ ident.Epoch, from ident.Offset, _ int) ([]byte, ident.Offset, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reads++; int(from) >= len(l.batches)-l.uncommitted {
		return dst, from, nil
	}
	return append(dst, l.batches[from]...), from + 1, nil
}

func (l *fakeLog) Write(_ context.Context, _ ident.Epoch, records []byte, _ time.Duration) (ident.Offset, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failure != nil {
		return ident.UnknownOffset, l.failure
	}
	if l.batches = append(l.batches, records); l.slow {
		l.uncommitted++
		return 0, kerr.RequestTimedOut
	}
	return 0, nil
}

// rig is the coordinator of broker 0 in a cluster whose offsets topic has one partition. It runs in virtual time.
type rig struct {
	t      *testing.T
	groups *Groups
	log    fakeLog
	image  *metadata.Image
}

var offsetsID, incarnation = ident.UUID{1}, ident.UUID{2}

func withRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r, memory := &rig{t: t, image: metadata.Empty()}, membudget.NewQuota(1<<20)
		r.groups = NewGroups(GroupOptions{
			Options: Options{
				Incarnation: incarnation, Logger: slog.New(slog.DiscardHandler), Clock: loop.NewClock(),
				Log: func(*metadata.Topic, int32) (Log, error) { return &r.log, nil },
			},
			Memory: memory, Metrics: NewMetrics(prometheus.NewRegistry()),
		})
		defer func() {
			if r.groups.Stop(); memory.Used() != 0 {
				t.Errorf("a stopped coordinator holds %d bytes", memory.Used())
			}
		}()
		r.apply(&metadata.RegisterBrokerRecord{IncarnationID: incarnation}, &metadata.TopicRecord{Name: group.OffsetsTopic, TopicID: offsetsID})
		r.lead(0, 0)
		test(r)
	})
}

// apply publishes an image and waits until the coordinator has acted on it.
func (r *rig) apply(records ...metadata.Record) {
	r.t.Helper()
	r.publish(records...)
	synctest.Wait()
}

func (r *rig) publish(records ...metadata.Record) {
	r.t.Helper()
	delta := replayed(r.t, r.image, records)
	r.image = delta.Image(0, 0)
	r.groups.MetadataChanged(delta, r.image)
}

func replayed(t *testing.T, image *metadata.Image, records []metadata.Record) *metadata.Delta {
	t.Helper()
	delta := metadata.NewDelta(image)
	for _, record := range records {
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
	}
	return delta
}

func (r *rig) lead(leader ident.NodeID, epoch ident.Epoch) {
	r.apply(&metadata.PartitionRecord{TopicID: offsetsID, Replicas: []ident.NodeID{0, 1}, ISR: []ident.NodeID{0, 1}, Leader: leader, LeaderEpoch: epoch})
}

// commit returns a channel with the outcome. The offsets topic doubles as the consumed topic.
func (r *rig) commit(offset int64) <-chan error {
	outcome := make(chan error, 1)
	reply := func(resp *kmsg.OffsetCommitResponse, code *kerr.Error) {
		if code != nil {
			outcome <- code
		} else {
			outcome <- kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
	}
	req := &kmsg.OffsetCommitRequest{Version: 9, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: group.OffsetsTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}},
	}}
	if code := r.groups.Do("g", func(s *group.Shard, now group.Time) { s.OffsetCommit(now, req, reply) }); code != nil {
		reply(nil, code)
	}
	return outcome
}

func (r *rig) expect(outcome <-chan error, want error) {
	r.t.Helper()
	if got := <-outcome; !errors.Is(got, want) {
		r.t.Fatalf("got %v, want %v", got, want)
	}
}

func (r *rig) expectOffset(want int64) {
	r.t.Helper()
	got := int64(-1)
	if code := r.groups.Do("g", func(s *group.Shard, _ group.Time) { got = s.Summaries()[0].Positions[0].Offset }); code != nil || got != want {
		r.t.Fatalf("the offset is %d (%v), want %d", got, code, want)
	}
}

func wait(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestNewLeaderWaitsUntilItsWholeLogIsCommitted(t *testing.T) {
	withRig(t, func(r *rig) {
		r.expect(r.commit(1), nil)
		r.expect(r.commit(2), nil)
		r.lead(1, 1)
		r.expect(r.commit(3), kerr.NotCoordinator)
		r.log.change(func() { r.log.uncommitted = 1 })
		r.lead(0, 2)
		wait(time.Minute)
		r.expect(r.commit(3), kerr.CoordinatorLoadInProgress)
		r.log.change(func() { r.log.uncommitted = 0 })
		wait(maxBackoff)
		r.expectOffset(2)
	})
}

func TestStateIsKeptOnlyIfNoOtherBrokerCanHaveLed(t *testing.T) {
	withRig(t, func(r *rig) {
		reads := func() (n int) {
			r.log.change(func() { n = r.log.reads })
			return n
		}
		before := reads()
		if r.lead(0, 1); reads() != before {
			r.t.Error("loaded again although the epoch rose by 1")
		}
		if r.lead(0, 3); reads() == before {
			r.t.Error("kept the state although an epoch was skipped")
		}
	})
}

func TestWriteIsRepeatedBelowMinISR(t *testing.T) {
	withRig(t, func(r *rig) {
		r.log.change(func() { r.log.failure = kerr.NotEnoughReplicas })
		r.expect(r.commit(1), kerr.CoordinatorNotAvailable)
		r.log.change(func() { r.log.failure = nil })
		wait(maxBackoff)
		r.lead(0, 2)
		r.expectOffset(1)
	})
}

func TestRejectedWriteDiscardsTheState(t *testing.T) {
	withRig(t, func(r *rig) {
		r.expect(r.commit(1), nil)
		r.log.change(func() { r.log.failure = kerr.MessageTooLarge })
		r.expect(r.commit(2), kerr.NotCoordinator)
		wait(reloadBackoff)
		r.expectOffset(1)
	})
}

func TestResigningFailsWaitingRequests(t *testing.T) {
	for name, resign := range map[string]func(*rig){
		"another leader":  func(r *rig) { r.lead(1, 1) },
		"deleted topic":   func(r *rig) { r.apply(&metadata.RemoveTopicRecord{TopicID: offsetsID}) },
		"another process": func(r *rig) { r.apply(&metadata.RegisterBrokerRecord{IncarnationID: ident.UUID{3}}) },
		"stop":            func(r *rig) { r.groups.Stop() },
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.log.change(func() { r.log.failure = kerr.RequestTimedOut })
				waiting := r.commit(1)
				resign(r)
				r.expect(waiting, kerr.NotCoordinator)
				r.expect(r.commit(2), kerr.NotCoordinator)
			})
		})
	}
}

func TestWriteThatTimesOutIsNotAppendedAgain(t *testing.T) {
	withRig(t, func(r *rig) {
		r.log.change(func() { r.log.slow = true })
		outcome := r.commit(5)
		<-time.After(time.Second)
		r.log.change(func() {
			if r.log.uncommitted = 0; len(r.log.batches) != 1 || len(outcome) > 0 {
				t.Errorf("%d batches and %d responses before the commit", len(r.log.batches), len(outcome))
			}
		})
		r.expect(outcome, nil)
	})
}
