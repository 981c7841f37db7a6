package log

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestOnlyOutsideRemovalCountsAsLackingSegments(t *testing.T) {
	mem, rng, recoveryPoint, opened := vfs.NewMem(), rand.New(rand.NewPCG(1, 2)), ident.Offset(1), false
	expect := func(disk vfs.FS, want bool) {
		t.Helper()
		if got, err := LacksSegments(disk, "/p", recoveryPoint); got != want || err != nil {
			t.Fatalf("got %t and %v, want %t", got, err, want)
		}
	}
	l, _, err := Open(vfs.Inject(mem, func(_, _ string) error {
		if opened {
			expect(mem.CrashClone(rng, 0), false)
			expect(mem.CrashClone(rng, 100), false)
		}
		return nil
	}), "/p", Config{LowerCheckpoints: func(point, _ ident.Offset) error { recoveryPoint = point; return nil }})
	if err != nil {
		t.Fatal(err)
	}
	opened = true
	_, err = l.AppendAsCoordinator(batch.NewBuilder(0, 0, 1).Append(nil, []byte("v")).Build(), 0)
	if err := errors.Join(err, l.TruncateFully(5), mem.Remove(filepath.Join("/p", logfile.Name(5, logSuffix)))); err != nil {
		t.Fatal(err)
	}
	expect(mem, true)
}
