package replicas

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// wantDeleted checks a response's error code and low watermark.
func wantDeleted(t *testing.T, got kmsg.DeleteRecordsResponseTopicPartition, code *kerr.Error, low int64) {
	t.Helper()
	want := int16(0)
	if code != nil {
		want = code.Code
	}
	if got.ErrorCode != want || got.LowWatermark != low {
		t.Errorf("code %d, low watermark %d; want %d, %d", got.ErrorCode, got.LowWatermark, want, low)
	}
}

func TestDeletedRecordsStayDeletedWhateverCrashes(t *testing.T) {
	fsys := vfs.NewMem()
	b := newTestBroker(t, fsys)
	if err := fsys.SyncDir("/"); err != nil { // the directory is there before the node is
		t.Fatal(err)
	}
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	for range 5 {
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	}
	if _, err := b.hostedReplica(nodetest.OrdersID, 0).partition.Log().Flush(); err != nil {
		t.Fatal(err)
	}
	wantDeleted(t, <-b.DeleteRecords("orders", 0, 3, time.Minute), nil, 3)
	wantDeleted(t, <-b.DeleteRecords("orders", 0, 2, time.Minute), nil, 3) // is done already
	wantDeleted(t, <-b.DeleteRecords("orders", 0, 6, time.Minute), kerr.OffsetOutOfRange, -1)

	b = newTestBroker(t, fsys.CrashClone(rand.New(rand.NewPCG(1, 2)), 0))
	b.Apply(append(b.Registrations(), nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)...)
	if l := b.hostedReplica(nodetest.OrdersID, 0).partition.Log(); l.StartOffset() != 3 || l.EndOffset() != 5 {
		t.Fatalf("after the loss of power the log has %d to %d", l.StartOffset(), l.EndOffset())
	}
	wantDeleted(t, <-b.DeleteRecords("orders", 0, -1, time.Minute), nil, 5)
}

func TestInvalidDeleteRecordsIsRejected(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, func(p *metadata.PartitionRecord) {
		if p.PartitionID == 1 {
			nodetest.WithNode1(p)
			p.Leader = 1
		}
	})...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	wantDeleted(t, <-b.DeleteRecords("unknown", 0, 0, time.Minute), kerr.UnknownTopicOrPartition, -1)
	wantDeleted(t, <-b.DeleteRecords("orders", 2, 0, time.Minute), kerr.UnknownTopicOrPartition, -1)
	wantDeleted(t, <-b.DeleteRecords("orders", 1, 0, time.Minute), kerr.NotLeaderForPartition, -1)
	for policy, code := range map[string]*kerr.Error{"compact": kerr.PolicyViolation, "compact,delete": nil} {
		b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "cleanup.policy", Value: &policy})
		low := int64(1)
		if code != nil {
			low = -1
		}
		wantDeleted(t, <-b.DeleteRecords("orders", 0, 1, time.Minute), code, low)
	}
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	wantDeleted(t, <-b.DeleteRecords("orders", 0, 1, time.Minute), kerr.UnknownTopicOrPartition, -1)
}

func TestDeleteRecordsWaitsForTheFollowerOrTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBroker(t, vfs.NewMem())
		b.runTimers()
		b.Register(1)
		b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nodetest.WithNode1)...)
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
		r := b.hostedReplica(nodetest.OrdersID, 0)
		fetch := func(start ident.Offset) {
			r.do(func(now ident.Instant, p *exec.Partition) {
				res := p.Fetch(now, exec.Fetch{Fetch: replication.Fetch{Replica: 1, BrokerEpoch: 101, LeaderEpoch: 1, Offset: 1, LastFetchedEpoch: 1, LogStart: start}})
				if res.Code != 0 {
					t.Errorf("fetch: code %d", res.Code)
				}
			})
		}
		fetch(0)
		wantDeleted(t, <-b.DeleteRecords("orders", 0, 1, 10*time.Millisecond), kerr.RequestTimedOut, 0)
		response := b.DeleteRecords("orders", 0, 1, time.Hour)
		nodetest.Eventually(t, "the request waits", func() bool { r.mu.Lock(); defer r.mu.Unlock(); return len(r.deletes) == 1 })
		fetch(1)
		wantDeleted(t, <-response, nil, 1)
	})
}

func TestDeleteRecordsWhoseCheckpointFailsIsNotSuccess(t *testing.T) {
	var broken atomic.Bool
	b := newTestBroker(t, vfs.Inject(vfs.NewMem(), func(op, path string) error {
		if broken.Load() && op == vfs.OpSync && strings.HasPrefix(filepath.Base(path), log.LogStartCheckpointFile) {
			return errors.New("input/output error")
		}
		return nil
	}))
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	broken.Store(true)
	wantDeleted(t, <-b.DeleteRecords("orders", 0, 1, time.Minute), kerr.KafkaStorageError, -1)
	if b.env.Dir.Offline() == nil {
		t.Fatal("the directory is still in service")
	}
}
