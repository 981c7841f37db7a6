package backup

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// directoryBackup returns a directory with 1 restore point under the prefix local. Its topic empty is intact, the object
// of lost is missing, and young has no manifest.
func directoryBackup(t *testing.T) string {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, ctx, image := t.TempDir(), t.Context(), metadata.Empty()
	root, err := objstore.NewDir(dir)
	must(err)
	store := objstore.WithPrefix(root, "local")
	object := layout.Extent{Name: layout.Writer{Claim: 1}.Name(0, 1, layout.Records), End: 10, Bytes: 300, IndexBytes: 82}
	for name, manifest := range map[string]*layout.Manifest{
		"empty": {Sweep: 1},
		"lost":  {Sweep: 1, End: 10, Epochs: []epoch.Entry{{}}, Extents: []layout.Extent{object}},
		"young": nil,
	} {
		id, replicas := ident.UUID{name[0]}, []ident.NodeID{0}
		image = imagetest.With(image, &metadata.TopicRecord{Name: name, TopicID: id})
		image = imagetest.With(image, &metadata.PartitionRecord{TopicID: id, Replicas: replicas, ISR: replicas, Directories: []ident.UUID{{9}}})
		if manifest != nil {
			must(store.Create(ctx, layout.PartitionDir(ident.TopicPartition{Topic: id})+layout.ManifestKey(1), manifest.Encode()))
		}
	}
	nowMs := clitest.Now.UnixMilli()
	draft, err := points.Keeper{Store: store, Keep: time.Hour, Interval: time.Minute}.Begin(ctx, points.MetadataBackup{Image: image, ClusterID: ident.UUID{7}, AtMs: nowMs})
	must(err)
	_, err = draft.Pin(ctx)
	must(err)
	_, err = draft.Commit(ctx, clustertime.Time{Ms: nowMs})
	must(err)
	return dir
}

func TestOnlyTheBucketIsLeft(t *testing.T) {
	dir := directoryBackup(t)
	run := func(line string, code int, want ...string) {
		t.Helper()
		out, err := execute(t, line+" --bucket "+dir)
		expect(t, line+": "+out, err, code, want...)
	}
	run("list --provider Directory --prefix local", session.ExitOK, "2026-01-02T03:04:05Z - 3 300 B omitted")
	run("list -f - local --at latest", session.ExitOK, "lost 0 0 10 300 B", "young 0 - - - omitted")
	run("verify -f - local --topic empty", session.ExitOK, "Result: Intact")
	run("verify -f - local --topic young", session.ExitProblem, "Result: Incomplete")
	run("verify -f - local --at 2026-01-02T04:04:05+01:00", session.ExitProblem, "Result: Damaged", "lost-0: ", "offsets from 0 to 9")

	if err := os.RemoveAll(filepath.Join(dir, "local", "metadata")); err != nil {
		t.Fatal(err)
	}
	run("verify -f - local --topic empty", session.ExitProblem, "Result: Damaged")
}
