package replicas

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// closeInOrder shuts a broker down cleanly.
func (b *testBroker) closeInOrder() {
	b.T.Helper()
	if err := b.Close(); err != nil {
		b.T.Fatal(err)
	}
}

// setCheckpoint writes one offset of orders-0 over a checkpoint file; a negative one stands there as it is.
func setCheckpoint(t *testing.T, fsys vfs.FS, file, offset string) {
	t.Helper()
	if err := vfs.WriteFileAtomic(fsys, filepath.Join(nodetest.DataDir, file), []byte("0\n1\norders 0 "+offset+"\n")); err != nil {
		t.Fatal(err)
	}
}

// KAFKA-3978: a checkpointed high watermark that the log does not have.
func TestHighWatermarkIsWithinTheLogDespiteAWrongCheckpoint(t *testing.T) {
	for offset, want := range map[string]ident.Offset{"-1": 2, "0": 2, "3": 3, "1000": 5} {
		fsys := vfs.NewMem()
		b := newTestBroker(t, fsys)
		b.Register(1)
		b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
		for range 5 {
			b.MustWrite("orders", 0, nodetest.OrdersID, "v")
		}
		if got := <-b.DeleteRecords("orders", 0, 2, 0); got.ErrorCode != 0 {
			t.Fatalf("code %d", got.ErrorCode)
		}
		b.closeInOrder()
		setCheckpoint(t, fsys, log.HighWatermarkCheckpointFile, offset)
		b = newTestBroker(t, fsys)
		b.Apply(append(b.Registrations(1), nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nodetest.WithNode1)...)...) // the follower was not heard of yet
		r := b.hostedReplica(nodetest.OrdersID, 0)
		if hw, l := r.partition.HighWatermark(), r.partition.Log(); hw != want || l.StartOffset() != 2 || l.EndOffset() != 5 {
			t.Errorf("checkpoint %s: high watermark %d of a log from %d to %d, want %d", offset, hw, l.StartOffset(), l.EndOffset(), want)
		}
	}
}

// KAFKA-16452: a follower without its high-watermark checkpoint, whose log starts above 0, becomes leader.
func TestLeaderWithoutHighWatermarkCheckpointServesItsFollowers(t *testing.T) {
	fsys := vfs.NewMem()
	b := newTestBroker(t, fsys)
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	for range 5 {
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	}
	if got := <-b.DeleteRecords("orders", 0, 2, 0); got.ErrorCode != 0 {
		t.Fatalf("code %d", got.ErrorCode)
	}
	b.closeInOrder()
	if err := fsys.Remove(filepath.Join(nodetest.DataDir, log.HighWatermarkCheckpointFile)); err != nil {
		t.Fatal(err)
	}
	b = newTestBroker(t, fsys)
	b.Apply(append(b.Registrations(1), nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nodetest.WithNode1)...)...)
	r := b.hostedReplica(nodetest.OrdersID, 0)
	if hw := r.partition.HighWatermark(); hw != 2 {
		t.Fatalf("high watermark %d, want the log start", hw)
	}
	r.do(func(now ident.Instant, p *exec.Partition) {
		for offset := ident.Offset(2); offset <= 5; offset += 3 {
			res := p.Fetch(now, exec.Fetch{MaxBytes: 1 << 20, Fetch: replication.Fetch{
				Replica: 1, BrokerEpoch: 101, LeaderEpoch: 1, Offset: offset, LastFetchedEpoch: 1, LogStart: 2,
			}})
			if res.Code != 0 || res.Diverging != replication.NoEpochEnd {
				t.Errorf("fetch at %d: %+v", offset, res.ReadResult)
			}
			res.Records.Release()
		}
	})
	if hw := r.partition.HighWatermark(); hw != 5 {
		t.Fatalf("high watermark %d after the follower has all", hw)
	}
	b.ExpectOffset(TimestampLatest, 5, nil)
}

// KAFKA-9491: a follower restarts at its leader's log start, and immediately becomes leader.
func TestFollowerResetToTheLeadersLogStartCanLeadImmediately(t *testing.T) {
	fsys := vfs.NewMem()
	b := newTestBroker(t, fsys)
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	for range 3 {
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	}
	b.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: 1, Replicas: []ident.NodeID{0, 1}, ISR: []ident.NodeID{1}, Directories: []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1)}})
	r := b.hostedReplica(nodetest.OrdersID, 0)
	r.do(func(now ident.Instant, p *exec.Partition) {
		asked, ok := p.NextFetch()
		if !ok {
			t.Fatal("it does not fetch")
		}
		p.HandleFetchResponse(now, exec.FetchResponse{
			Asked: asked, Code: replication.OffsetOutOfRange, HighWatermark: -1, LeaderLogStart: 40,
			Diverging: replication.EpochEnd{Epoch: 2, End: 45},
		})
	})
	at := func(l *log.Log, hw ident.Offset) {
		t.Helper()
		if l.StartOffset() != 40 || l.EndOffset() != 40 || hw != 40 {
			t.Errorf("log from %d to %d, high watermark %d; want 40", l.StartOffset(), l.EndOffset(), hw)
		}
	}
	at(r.partition.Log(), r.partition.HighWatermark())
	b.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: 0, ISR: []ident.NodeID{0}})
	if got := b.Write("orders", 0, nodetest.OrdersID, "v"); got.ErrorCode != 0 || got.BaseOffset != 40 || got.LogStartOffset != 40 {
		t.Fatalf("as leader: code %d, offset %d, log start %d", got.ErrorCode, got.BaseOffset, got.LogStartOffset)
	}
	// The checkpoints agree.
	if err := b.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	again := newTestBroker(t, fsys)
	if start, hw := again.checkpointer.store.LogStart("orders", 0), again.checkpointer.store.HighWatermark("orders", 0); start != 40 || hw != 41 {
		t.Errorf("checkpoints: log start %d, high watermark %d", start, hw)
	}
}

// KAFKA-10471: killed while the logs are loaded, after a clean stop.
func TestKillWhileLogsAreLoadedIsNotClean(t *testing.T) {
	fsys := vfs.NewMem()
	b := newTestBroker(t, fsys)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	b.startSession()
	b.closeInOrder()

	var killed atomic.Bool
	loading := newTestBroker(t, vfs.Inject(fsys, func(_, path string) error {
		if strings.HasSuffix(path, ".log") {
			killed.Store(true) // it could end here
			if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, log.CleanShutdownFile)); err == nil {
				t.Errorf("the mark of a clean stop is still there when %s is touched", path)
			}
		}
		return nil
	}))
	if loading.opener.previousEpoch != 100 || !loading.opener.cleanStart {
		t.Fatalf("previous epoch %d, clean %v", loading.opener.previousEpoch, loading.opener.cleanStart)
	}
	loading.Apply(append(loading.Registrations(), nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)...)
	if !killed.Load() {
		t.Fatal("no log was loaded")
	}

	b = newTestBroker(t, fsys)
	if b.opener.previousEpoch != -1 || b.opener.cleanStart {
		t.Fatalf("previous epoch %d, clean %v after a kill", b.opener.previousEpoch, b.opener.cleanStart)
	}
	b.Apply(append(b.Registrations(), nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)...)
	if _, _, read := b.openings.progress.remaining(); read == 0 {
		t.Fatal("nothing was recovered")
	}
}

func TestIdleProducersAreForgottenByTheNode(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.env.Config.ProducerIDExpiration = time.Hour
	b.Register()
	b.Apply(&metadata.ProducerIDsRecord{NextProducerID: 1000})
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	write := func(sequence int32) int16 {
		return b.WriteBatch("orders", 0, nodetest.OrdersID, batch.NewBuilder(0, -1, 1000).Producer(7, 0, sequence).Append(nil, []byte("v")).Build()).ErrorCode
	}
	if code := write(0); code != 0 {
		t.Fatalf("code %d", code)
	}
	b.producers.expire(time.Now().Add(59 * time.Minute).UnixMilli())
	if code := write(5); code != kerr.OutOfOrderSequenceNumber.Code {
		t.Fatalf("code %d of a gap, the producer is forgotten too early", code)
	}
	b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: "producer.id.expiration.ms", Value: new("7200000")})
	b.producers.expire(time.Now().Add(61 * time.Minute).UnixMilli())
	if code := write(5); code != kerr.OutOfOrderSequenceNumber.Code {
		t.Fatalf("code %d of a gap, the dynamic config is ignored", code)
	}
	b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: "producer.id.expiration.ms"})
	b.producers.expire(time.Now().Add(61 * time.Minute).UnixMilli())
	if code := write(5); code != 0 {
		t.Fatalf("code %d of a producer that is not known any more", code)
	}
}

// The files of checkpoints name a deleted topic until they are written again. Kafka writes them as it deletes.
func TestRecreatedTopicDoesNotInheritOffsetsAfterACrash(t *testing.T) {
	fsys := vfs.NewMem()
	b := newTestBroker(t, fsys)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	for range 5 {
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	}
	if got := <-b.DeleteRecords("orders", 0, 5, 0); got.ErrorCode != 0 {
		t.Fatalf("code %d", got.ErrorCode)
	}
	if err := b.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	again := ident.UUID{0: 5, 15: 5}
	b.Apply(append([]metadata.Record{&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID}}, nodetest.TopicRecords("orders", again, 1, nil)...)...)
	b.MustWrite("orders", 0, again, "v")
	b.MustWrite("orders", 0, again, "v")
	// It is killed before the next checkpoint.
	b = newTestBroker(t, fsys)
	b.Apply(append(b.Registrations(), nodetest.TopicRecords("orders", again, 1, nil)...)...)
	if l := b.hostedReplica(again, 0).partition.Log(); l.StartOffset() != 0 || l.EndOffset() != 2 || len(l.Damage()) > 0 {
		t.Errorf("two records were acknowledged, the log goes from %d to %d, damage %v", l.StartOffset(), l.EndOffset(), l.Damage())
	}
}

func TestUnrecoveredLogsAreNotMarkedClean(t *testing.T) {
	fsys := vfs.NewMem()
	mark := func() (log.CleanShutdown, bool) {
		t.Helper()
		m, ok, err := log.TakeCleanShutdown(fsys, nodetest.DataDir)
		if err != nil {
			t.Fatal(err)
		}
		return m, ok
	}
	stop := func(b *testBroker) {
		t.Helper()
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
	}
	// It was killed, came up while the quorum was away, and was stopped in order.
	stop(newTestBroker(t, fsys))
	if _, clean := mark(); clean {
		t.Fatal("logs are called clean that were not closed and never opened since")
	}
	// It followed an image: everything was opened and closed.
	b := newTestBroker(t, fsys)
	b.Register()
	b.startSession()
	stop(b)
	// It came up while the quorum was away, and was stopped: nothing has changed since the last clean stop.
	stop(newTestBroker(t, fsys))
	if m, clean := mark(); !clean || m.BrokerEpoch != 100 {
		t.Fatalf("clean %v, broker epoch %d; want the epoch of the last session", clean, m.BrokerEpoch)
	}
}

func TestCleanStopRecordsThatEverythingIsFlushed(t *testing.T) {
	fsys := vfs.NewMem()
	b := newTestBroker(t, fsys)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	if got := newTestBroker(t, fsys).checkpointer.store.RecoveryPoint("orders", 0); got != 1 {
		t.Fatalf("recovery point %d, want the log's end", got)
	}
}
