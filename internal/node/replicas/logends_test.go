package replicas

import (
	"os"
	"path/filepath"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// No checkpoint covers the records, so only the file of log ends knows of them.
func TestKilledBrokerKnowsWhereItsLogEnded(t *testing.T) {
	boot := filepath.Join(t.TempDir(), "boot")
	orders := nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)
	segment := filepath.Join(nodetest.DataDir, "orders-0", "00000000000000000000.log")
	start := func(disk vfs.FS, bootID string) *testBroker {
		if err := os.WriteFile(boot, []byte(bootID), 0o600); err != nil {
			t.Fatal(err)
		}
		b := newTestBrokerWith(t, disk, func(c *config.Config) { c.BootIDFile = boot })
		b.Apply(append(b.Registrations(), orders...)...)
		return b
	}
	rapid.Check(t, func(rt *rapid.T) {
		disk := vfs.NewMem()
		killed := start(disk, "first")
		killed.keptEpoch.keep(5)
		written := rapid.IntRange(1, 6).Draw(rt, "batches")
		for range written {
			killed.MustWrite("orders", 0, nodetest.OrdersID, "v")
		}
		content, _ := vfs.ReadFile(disk, segment)
		batchBytes := len(content) / written
		// The process is killed before its replica can note the end after this truncation.
		had := rapid.IntRange(0, written).Draw(rt, "truncated to")
		if err := killed.hostedReplica(nodetest.OrdersID, 0).partition.Log().Truncate(ident.Offset(had)); err != nil {
			rt.Fatal(err)
		}
		keptBytes := rapid.OneOf(rapid.Just(0), rapid.Just(had*batchBytes), rapid.IntRange(0, had*batchBytes)).Draw(rt, "bytes kept")
		if err := vfs.WriteFile(disk, segment, content[:keptBytes], false); err != nil {
			rt.Fatal(err)
		}
		kept, wantEnd, bootID := keptBytes/batchBytes, had, "first"
		if rapid.Bool().Draw(rt, "host crash") {
			wantEnd, bootID = kept, "second"
		}
		for range 2 {
			l := start(disk, bootID).hostedReplica(nodetest.OrdersID, 0).partition.Log()
			d := l.Damage()
			if l.EndOffset() != ident.Offset(wantEnd) || l.Damaged() != (kept < wantEnd) || l.Damaged() && d[0].From != ident.Offset(kept) {
				rt.Fatalf("the log ends at %d, want %d; %d batches are left, and corrupt are %v", l.EndOffset(), wantEnd, kept, d)
			}
		}
	})
}
