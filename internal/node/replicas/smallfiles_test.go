package replicas

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

func TestCorruptSmallFileCostsNoRecordAndNoOtherPartition(t *testing.T) {
	const segment = "00000000000000000000"
	for _, name := range []string{
		log.PartitionMetadataFile, log.EpochCheckpointFile, log.SegmentCheckpointFile, log.DamageCheckpointFile,
		log.TombstoneCheckpointFile, log.GapsFile, log.AbortChecksumsFile, log.AbortsIndexedFile, tierlog.CheckpointFile,
		segment + ".index", segment + ".timeindex", segment + ".txnindex", "00000000000000000001.snapshot",
	} {
		for _, content := range []string{
			"", "\x00\x00\x00\x00\x00\x00\x00\x00", "version: 0\ntopic_id: AA", "version: 1", "version: 0\ntopic_id: " + nodetest.UUID(3, 2).String(),
		} {
			t.Run(fmt.Sprintf("%s with %d bytes", name, len(content)), func(t *testing.T) {
				fsys := whileDown(t)
				if err := vfs.WriteFile(fsys, filepath.Join(nodetest.DataDir, "orders-0", name), []byte(content), true); err != nil {
					t.Fatal(err)
				}
				b := newTestBroker(t, fsys)
				b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil), b.Registrations(1)...)...)
				if offline := b.env.Dir.Offline(); offline != nil {
					t.Fatalf("the data directory is offline: %v", offline)
				}
				b.MustWrite("orders", 1, nodetest.OrdersID, "w")
				if got := b.records(b.hostedReplica(nodetest.OrdersID, 0)); len(got) != 1 {
					t.Errorf("the replica has the records %v, want 1", got)
				}
			})
		}
	}
}

func TestDeletedRecordsStayDeletedWithoutTheLogStartCheckpoint(t *testing.T) {
	path := filepath.Join(nodetest.DataDir, log.LogStartCheckpointFile)
	for name, lose := range map[string]func(vfs.FS) error{
		"empty":   func(fsys vfs.FS) error { return vfs.WriteFile(fsys, path, nil, true) },
		"missing": func(fsys vfs.FS) error { return fsys.Remove(path) },
	} {
		t.Run(name, func(t *testing.T) {
			fsys := whileDown(t)
			b := newTestBroker(t, fsys)
			b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil), b.Registrations(1)...)...)
			b.MustWrite("orders", 0, nodetest.OrdersID, "w")
			wantDeleted(t, <-b.DeleteRecords("orders", 0, 1, time.Minute), nil, 1)
			if err := lose(fsys); err != nil {
				t.Fatal(err)
			}
			store, err := logdir.LoadCheckpoints(fsys, nodetest.DataDir, b.env.Logger)
			if err != nil || store.LogStart("orders", 0) != 1 || store.LogStart("orders", 1) != 0 {
				t.Errorf("the logs start at %d and %d: %v", store.LogStart("orders", 0), store.LogStart("orders", 1), err)
			}
		})
	}
}
