package kafkaapi

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// heldBroker has a topic that node 2 leads and one that it leads itself. Nothing of it runs but what a request begins.
func heldBroker(t *testing.T) *testBroker {
	b := newTestBroker(t)
	b.Register(2, 3)
	b.Apply(nodetest.TopicRecords("theirs", ident.UUID{0: 1, 15: 1}, 1, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR, p.Leader = []ident.NodeID{2, 3}, []ident.NodeID{2, 3}, 2
		p.Directories = []ident.UUID{nodetest.UUID(9, 2), nodetest.UUID(9, 3)}
	})...)
	b.Apply(nodetest.TopicRecords("own", ident.UUID{0: 1, 15: 2}, 1, nil)...)
	return b
}

func (b *testBroker) askMetadata(ctx context.Context, topic string) chan kmsg.Response {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 12
	asked := kmsg.NewMetadataRequestTopic()
	asked.Topic = &topic
	req.Topics = append(req.Topics, asked)
	return b.Send(ctx, req)
}

// told waits for the leader that an answer names and how long it took.
func told(answers chan kmsg.Response) (leader int32, took time.Duration) {
	began := time.Now()
	resp := (<-answers).(*kmsg.MetadataResponse)
	return resp.Topics[0].Partitions[0].Leader, time.Since(began)
}

func TestMetadataWaitsForTheSuccessorOfAMissingLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := heldBroker(t)
		if leader, took := told(b.askMetadata(t.Context(), "theirs")); leader != 2 || took != 0 {
			t.Fatalf("leader %d after %v, before anything happened", leader, took)
		}
		b.options.Unreachable.FetchFailed(2, context.Canceled) // its own doing
		if _, took := told(b.askMetadata(t.Context(), "theirs")); took != 0 {
			t.Fatalf("told after %v", took)
		}
		b.options.Unreachable.FetchFailed(2, io.EOF)
		if _, took := told(b.askMetadata(t.Context(), "own")); took != 0 {
			t.Errorf("what another node leads was told after %v", took)
		}
		answers := b.askMetadata(t.Context(), "theirs")
		go func() {
			virtualtime.Sleep(300 * time.Millisecond)
			b.Apply(nodetest.TopicRecords("other", ident.UUID{0: 1, 15: 3}, 1, nil)...)
			virtualtime.Sleep(400 * time.Millisecond)
			change := metadata.NewPartitionChange(0)
			change.TopicID, change.Leader, change.ISR = ident.UUID{0: 1, 15: 1}, 3, []ident.NodeID{3}
			b.Apply(change, &metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: 102, Fenced: metadata.Fence})
		}()
		if leader, took := told(answers); leader != 3 || took != 700*time.Millisecond {
			t.Errorf("leader %d after %v", leader, took)
		}
		if len(b.options.Unreachable.since) != 0 {
			t.Error("a fenced node is missed still")
		}
	})
}

func TestMetadataIsHeldForNoLongerThanASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := heldBroker(t)
		b.options.Unreachable.FetchFailed(2, io.EOF)
		virtualtime.Sleep(time.Second)
		b.options.Unreachable.FetchFailed(2, io.EOF) // again, and it is missed since the first time
		if leader, took := told(b.askMetadata(t.Context(), "theirs")); leader != 2 || took != 2500*time.Millisecond {
			t.Errorf("leader %d after %v, want 2 after what is left of 3.5 s", leader, took)
		}
		if _, took := told(b.askMetadata(t.Context(), "theirs")); took != 0 {
			t.Errorf("told after %v: who is missed for longer is waited for no more", took)
		}
	})
}

func TestMetadataIsToldWhenTheLeaderAnswersAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := heldBroker(t)
		b.options.Unreachable.FetchFailed(2, io.EOF)
		answers := b.askMetadata(t.Context(), "theirs")
		time.AfterFunc(100*time.Millisecond, func() { b.options.Unreachable.FetchSucceeded(2) })
		if leader, took := told(answers); leader != 2 || took != 100*time.Millisecond {
			t.Errorf("leader %d after %v", leader, took)
		}
		gone, leave := context.WithCancel(t.Context())
		b.options.Unreachable.FetchFailed(2, io.EOF)
		b.askMetadata(gone, "theirs")
		leave()
		synctest.Wait() // the bubble ends only when nothing waits any more
	})
}

func TestMetadataDoesNotWaitWhereRecordsWouldWaitBehindIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := heldBroker(t)
		b.options.Unreachable.FetchFailed(2, io.EOF)
		req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new("theirs")}}}
		if _, took := told(nodetest.Send(t.Context(), t, func(r *wire.Request) { r.BesideRecords = true; b.metadata.handle(r) }, req)); took != 0 {
			t.Errorf("told after %v", took)
		}
	})
}

func TestAnIsolatedFollowerWithholdsMetadataOnlyWhileItsConsumersLookForTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := heldBroker(t)
		expect := func(when, topic string, want bool) {
			t.Helper()
			if got := b.metadata.doubts(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}); got != want {
				t.Errorf("%s, it withholds topic %s: %t", when, topic, got)
			}
		}
		b.options.Unreachable.FetchFailed(2, io.EOF)
		b.fetch.readAsFollower.Store(true)
		expect("with the quorum", "theirs", false)
		b.metadata.isolation.reachesQuorum = func() bool { return false }
		expect("isolated", "theirs", true)
		expect("isolated", "own", false)
		b.fetch.readAsFollower.Store(false)
		expect("without follower reads", "theirs", false)
		b.fetch.readAsFollower.Store(true)
		virtualtime.Sleep(doubtFor)
		expect("later", "theirs", false)
	})
}

func TestMetadataDescribesATopicOnceHoweverOftenItIsNamed(t *testing.T) {
	b := heldBroker(t)
	req := &kmsg.MetadataRequest{Version: 12}
	for range 100 {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: new("theirs")}, kmsg.MetadataRequestTopic{Topic: new("own")})
	}
	if got := (<-b.Send(t.Context(), req)).(*kmsg.MetadataResponse).Topics; len(got) != 2 {
		t.Errorf("%d topics", len(got))
	}
}
