package replicas

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestEpochIsKeptForAsLongAsNothingWasLost(t *testing.T) {
	boot := filepath.Join(t.TempDir(), "boot")
	write := func(id string) {
		t.Helper()
		if err := os.WriteFile(boot, []byte(id), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("first\n")
	disk := vfs.NewMem()
	if err := disk.MkdirAll(nodetest.DataDir, 0o755); err != nil {
		t.Fatal(err)
	}
	dir := logdir.New(disk, nodetest.DataDir, 0)
	open := func() *keptEpoch { return openKeptEpoch(dir, boot, slog.New(slog.DiscardHandler)) }
	if got := open().read(); got != -1 {
		t.Errorf("of an empty directory: %d", got)
	}
	open().keep(7)
	if got := open().read(); got != 7 {
		t.Errorf("in the same boot: %d", got)
	}
	for _, other := range []string{"second\n", "", string(make([]byte, 300))} {
		write(other)
		if got := open().read(); got != -1 {
			t.Errorf("with boot id %q: %d", other, got)
		}
	}
	if err := os.Remove(boot); err != nil {
		t.Fatal(err)
	}
	if got := open().read(); got != -1 {
		t.Errorf("without a boot id: %d", got)
	}
	open().keep(9) // two boots that are not known are not the same
	write("first\n")
	if got := open().read(); got != 7 {
		t.Errorf("again in the same boot: %d", got)
	}
	for _, content := range []string{"", "7", `{"version":1,"brokerEpoch":7,"bootId":"first"}`, `{"brokerEpoch":7}`, `{"brokerEpoch":"7","bootId":"first"}`} {
		if err := vfs.WriteFile(disk, filepath.Join(nodetest.DataDir, KeptEpochFile), []byte(content), false); err != nil {
			t.Fatal(err)
		}
		if got := open().read(); got != -1 {
			t.Errorf("of %q: %d", content, got)
		}
	}
	open().keep(8)
	dir.Inherit(&logdir.Failure{Dir: nodetest.DataDir, Reason: "IOError", Err: syscall.EIO}) // takes no changes any more
	open().forget()
	if got := open().read(); got != -1 {
		t.Errorf("after the disk has failed: %d", got)
	}
}

func TestFailedDiskIsNotedOnItAndAFullOneIsNot(t *testing.T) {
	for _, failure := range []error{syscall.EIO, syscall.EROFS, syscall.ENOSPC} {
		boot := filepath.Join(t.TempDir(), "boot")
		if err := os.WriteFile(boot, []byte("first"), 0o644); err != nil {
			t.Fatal(err)
		}
		disk := vfs.NewMem()
		b := newTestBrokerWith(t, disk, func(c *config.Config) { c.BootIDFile = boot })
		b.keptEpoch.keep(5)
		b.env.TakeOffline(&fs.PathError{Op: vfs.OpWrite, Path: nodetest.DataDir, Err: failure})
		b.offlineLoop(t.Context())
		full := errors.Is(failure, syscall.ENOSPC)
		if got, want := b.keptEpoch.read(), map[bool]int64{false: -1, true: 5}[full]; got != want {
			t.Errorf("after %v: %d, want %d", failure, got, want)
		}
		b.keptEpoch.keep(6)
		if got, want := b.keptEpoch.read(), map[bool]int64{false: -1, true: 6}[full]; got != want {
			t.Errorf("registered anew after %v: %d, want %d", failure, got, want)
		}
		if told := b.lifecycle.HeartbeatRequest().OfflineLogDirs; (len(told) == 0) != full {
			t.Errorf("after %v the controller is told of %v", failure, told)
		}
	}
}

// The file's Flushed is cleared before any replica acknowledges unflushed records.
func TestFlushedFlagIsClearedBeforeAPolicyThatDoesNotFlush(t *testing.T) {
	boot := filepath.Join(t.TempDir(), "boot")
	if err := os.WriteFile(boot, []byte("first"), 0o644); err != nil {
		t.Fatal(err)
	}
	disk := vfs.NewMem()
	b := newTestBrokerWith(t, disk, func(c *config.Config) { c.BootIDFile = boot })
	kept := func() (f keptEpochFile) {
		t.Helper()
		data, err := vfs.ReadFile(disk, filepath.Join(nodetest.DataDir, KeptEpochFile))
		if err == nil {
			err = json.Unmarshal(data, &f)
		}
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	check := func() {
		b.applier.checkFlushed()
	}
	b.Register()
	b.startSession()
	b.keptEpoch.keep(100)
	always := "1"
	b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil), &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "flush.messages", Value: &always})...)
	b.hostedReplica(nodetest.OrdersID, 0)
	check()
	if kept().Flushed {
		t.Error("noted at first sight: what was there before may not be flushed")
	}
	check()
	if f := kept(); !f.Flushed || f.BrokerEpoch != 100 {
		t.Errorf("not noted: %+v", f)
	}
	b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "flush.messages"})
	if f := kept(); f.Flushed || f.BrokerEpoch != 100 {
		t.Errorf("not taken back: %+v", f)
	}
	check()
	check()
	if kept().Flushed {
		t.Error("noted though a replica does not flush")
	}
}
