package exec_test

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

func TestFormatFromImageSurvivesACrashAtEveryOperation(t *testing.T) {
	delta := metadata.NewDelta(metadata.Empty())
	if err := delta.Replay(&metadata.TopicRecord{Name: "orders", TopicID: ident.UUID{0: 5}}); err != nil {
		t.Fatal(err)
	}
	state := exec.State{Image: delta.Image(1<<32, 1<<20)}
	dir := quorumConfig(nil, 2).Dir
	format := func(fsys vfs.FS) error { return exec.FormatFromImage(fsys, dir, raft.Voter{Key: quorumKey(2)}, state) }
	// start does what a starting node does, and returns once it leads.
	start := func(fsys vfs.FS) error {
		if _, err := fsys.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			if err := format(fsys); err != nil {
				return err
			}
		}
		q, _, err := exec.OpenQuorum(quorumConfig(fsys, 2))
		if err != nil {
			return err
		}
		defer q.Close()
		if err := errors.Join(q.Start(0), q.Flush(0)); err != nil {
			return err
		}
		for now := q.NextDeadline(); q.Core().Role() != raft.Leader && now != ident.Never; now = q.NextDeadline() {
			if err := q.Tick(now); err != nil {
				return err
			}
		}
		loaded, ok := q.TakeState()
		if core := q.Core(); !ok || !loaded.Image.Equal(state.Image) || core.Role() != raft.Leader || core.Epoch() <= 1<<20 || len(core.Voters()) != 1 {
			t.Fatalf("state loaded: %v; %s in epoch %d with voters %v", ok, core.Role(), core.Epoch(), core.Voters())
		}
		return nil
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for limit, finished := 0, false; !finished; limit++ {
		disk, operations := vfs.NewMem(), 0
		_ = start(vfs.Inject(disk, func(string, string) error {
			if operations++; operations > limit {
				return errPowerCut
			}
			return nil
		}))
		finished = operations <= limit
		for _, keep := range []int{0, 50, 100} {
			if err := start(disk.CrashClone(rng, keep)); err != nil {
				t.Fatalf("crash after %d operations, keeping %d%%: %v", limit, keep, err)
			}
		}
	}
}
