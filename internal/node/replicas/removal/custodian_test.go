package removal

import (
	"testing"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// The free space of a volume does not show a quota.
func TestFullDirectoryDropsKeptReplicasWhateverTheFreeSpace(t *testing.T) {
	mem := vfs.NewMem()
	if err := mem.MkdirAll("/data", 0o755); err != nil {
		t.Fatal(err)
	}
	mem.SetCapacity("/data", 100<<20)
	dir := logdir.New(mem, "/data", 5<<20)
	c := Custodian{Remover: &Remover{env: &host.Env{Dir: dir}}}
	if missing := c.missingBytes(); missing > 0 {
		t.Fatalf("an empty volume lacks %d bytes", missing)
	}
	if dir.Admit(100 << 20) {
		t.Fatal("the directory is not full")
	}
	if c.missingBytes() <= 0 {
		t.Error("a full directory keeps the replicas of deleted topics")
	}
}
