package replicas

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// coordinatorPartition returns orders-0, which the broker leads in epoch 1.
func coordinatorPartition(t *testing.T, change func(*metadata.PartitionRecord)) (*testBroker, *Replica) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, change)...)
	topic, _ := b.Image().Topic("orders")
	r, err := b.Hosted(topic, 0)
	if err != nil {
		t.Fatal(err)
	}
	return b, r
}

func TestCoordinatorAppendsAndReadsWithoutARequest(t *testing.T) {
	_, r := coordinatorPartition(t, nil)
	want := []string{"first", "second", "third"}
	for i, value := range want {
		if offset, err := r.Write(t.Context(), 1, keyedBatch("group", value), time.Minute); err != nil || offset != ident.Offset(i) {
			t.Fatalf("write %d: offset %d, %v", i, offset, err)
		}
	}
	var got []string
	for offset := ident.Offset(0); ; {
		raw, next, err := r.Read(nil, 1, offset, 1) // one batch at a time
		if err != nil {
			t.Fatal(err)
		}
		if next == offset {
			break
		}
		for record, err := range batch.Records(raw) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, string(record.Value))
		}
		offset = next
	}
	if !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
}

func TestCoordinatorWriteIsInvisibleUntilTheISRHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, r := coordinatorPartition(t, nodetest.WithNode1)
		b.runTimers()
		written := make(chan error, 1)
		write := func() {
			_, err := r.Write(t.Context(), 1, keyedBatch("group", "v"), time.Minute)
			written <- err
		}
		go write()
		synctest.Wait()
		if raw, _, err := r.Read(nil, 1, 0, 1<<20); err != nil || len(raw) > 0 || len(written) > 0 {
			t.Fatalf("before replication: read %d bytes, %v; %d writes returned", len(raw), err, len(written))
		}
		fetch := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 1)
		wire.SetFetchReplica(fetch, 1, 101)
		<-b.Send(t.Context(), fetch)
		if err := <-written; err != nil {
			t.Fatal(err)
		}
		write()
		if err := <-written; !errors.Is(err, kerr.RequestTimedOut) {
			t.Errorf("write that the follower never fetches: %v", err)
		}
		if _, next, err := r.Read(nil, 1, 0, 1<<20); err != nil || next != 1 {
			t.Errorf("read up to %d, %v; want only the committed record", next, err)
		}
	})
}

func TestCoordinatorIsFencedByTheLeaderEpoch(t *testing.T) {
	b, r := coordinatorPartition(t, nil)
	expect := func(when string, epoch ident.Epoch, writeErr, readErr error) {
		t.Helper()
		if _, err := r.Write(t.Context(), epoch, keyedBatch("group", "v"), time.Minute); !errors.Is(err, writeErr) {
			t.Errorf("write %s: %v, want %v", when, err, writeErr)
		}
		if _, _, err := r.Read(nil, epoch, 0, 1); !errors.Is(err, readErr) {
			t.Errorf("read %s: %v, want %v", when, err, readErr)
		}
	}
	b.Apply(leads(0))
	expect("in the previous epoch", 1, kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch)
	expect("in the current epoch", 2, nil, nil)
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	expect("after the deletion", 2, kerr.NotLeaderForPartition, kerr.NotLeaderForPartition)
}

func TestCoordinatorWriteIsValidated(t *testing.T) {
	_, r := coordinatorPartition(t, nil)
	raw := keyedBatch("group", "v")
	raw[len(raw)-2]++
	if _, err := r.Write(t.Context(), 1, raw, time.Minute); !errors.Is(err, kerr.CorruptMessage) {
		t.Errorf("got %v, want CORRUPT_MESSAGE", err)
	}
}
