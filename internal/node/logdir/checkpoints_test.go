package logdir

import (
	"log/slog"
	"testing"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestCheckpointsAreLoweredBeforeATruncation(t *testing.T) {
	fsys := vfs.NewMem()
	if err := fsys.MkdirAll(nodetest.DataDir, 0o755); err != nil {
		t.Fatal(err)
	}
	store, err := LoadCheckpoints(fsys, nodetest.DataDir, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	store.Set("orders", 0, 9, 9, 7)
	store.Set("orders", 1, 9, 9, 7)
	store.SetCleanOffset("orders", 0, 9)
	store.SetCleanOffset("orders", 1, 9)
	if err := store.Write(); err != nil {
		t.Fatal(err)
	}
	if err := store.Lower("orders", 0, 8, 8); err != nil {
		t.Fatal(err)
	}
	if err := store.Lower("orders", 1, 0, 3); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string][2]ident.Offset{
		log.RecoveryPointCheckpointFile: {8, 0}, log.CleanerCheckpointFile: {8, 0},
		log.LogStartCheckpointFile: {7, 3}, log.HighWatermarkCheckpointFile: {8, 0},
	} {
		offsets, err := log.ReadOffsetCheckpoint(fsys, nodetest.DataDir, file)
		if got := [2]ident.Offset{offsets[log.TopicIndex{Topic: "orders"}], offsets[log.TopicIndex{Topic: "orders", Index: 1}]}; err != nil || got != want {
			t.Errorf("%s: %v, want %v, %v", file, got, want, err)
		}
	}
}
