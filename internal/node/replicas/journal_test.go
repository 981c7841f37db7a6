package replicas

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func newFlushingBroker(t *testing.T, fsys vfs.FS, partitions int32) *testBroker {
	b := newTestBroker(t, fsys)
	b.Apply(append(append(b.Registrations(), nodetest.TopicRecords("orders", nodetest.OrdersID, partitions, nil)...),
		&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "flush.messages", Value: new("1")})...)
	return b
}

func TestJournalOfAQuietBrokerIsErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		b := newFlushingBroker(t, disk, 1)
		go b.flusher.journalLoop(t.Context())
		for range 2 {
			b.MustWrite("orders", 0, nodetest.OrdersID, "secret")
		}
		for _, want := range []bool{true, false} {
			content, err := vfs.ReadFile(disk, nodetest.DataDir+"/flush-journal-0")
			if got := strings.Contains(string(content), "secret"); err != nil || got != want {
				t.Errorf("the journal has the record: %t, want %t (%v)", got, want, err)
			}
			virtualtime.Sleep(journalEraseInterval)
			synctest.Wait()
		}
	})
}

func TestJournalSurvivesAPowerLossAndLeavesNothingAfterACleanStop(t *testing.T) {
	const partitions, records = 3, 4
	expectAll := func(when string, disk *vfs.Mem) {
		b := newFlushingBroker(t, disk.CrashClone(rand.New(rand.NewPCG(1, 1)), 0), partitions)
		for i := range int32(partitions) {
			if l := b.hostedReplica(nodetest.OrdersID, i).partition.Log(); l.EndOffset() != records || l.Damaged() {
				t.Errorf("after %s, partition %d ends at %d, damaged: %v", when, i, l.EndOffset(), l.Damage())
			}
		}
	}
	disk := vfs.NewMem()
	if err := disk.MkdirAll(nodetest.DataDir, 0o755); err != nil || disk.SyncDir("/") != nil {
		t.Fatal(err)
	}
	b := newFlushingBroker(t, disk, partitions)
	for i := range int32(partitions * records) {
		b.MustWrite("orders", i%partitions, nodetest.OrdersID, "v")
	}
	b.expectMetric("highwater_log_shared_flushes_total", "", partitions*(records-1)) // The first flush syncs the guard.
	expectAll("a power loss", disk)

	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{nodetest.DataDir, nodetest.DataDir + "/orders-0"} {
		entries, err := disk.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if strings.Contains(e.Name(), "journal") {
				t.Errorf("a clean stop has left %s", e.Name())
			}
		}
	}
	expectAll("a clean stop", disk)
}
