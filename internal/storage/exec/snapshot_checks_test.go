package exec_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

func imageEndingAt(end ident.Offset, epoch ident.Epoch) *metadata.Image {
	return metadata.NewDelta(metadata.Empty()).Image(end-1, epoch)
}

func TestSnapshotMustEndOnACommittedBatchBoundaryInItsEpoch(t *testing.T) {
	q := openQuorum(t, formatted(t, 7), 7)
	base, epoch := grow(t, q, emptyLoader(), 0, 2).NextOffset(), q.Core().Epoch()
	appendPair := func() error {
		_, err := q.Propose(1, epoch, metadata.EncodeBatch(0, 0, 5000, &metadata.NoOpRecord{}, &metadata.NoOpRecord{}))
		return err
	}
	if err := errors.Join(appendPair(), q.Flush(1), appendPair()); err != nil {
		t.Fatal(err)
	}
	for want, image := range map[string]*metadata.Image{
		"inside a batch":           imageEndingAt(base+1, epoch),
		"the log has epoch":        imageEndingAt(base+2, epoch+1),
		"above the high watermark": imageEndingAt(base+4, epoch),
	} {
		if p, err := q.PrepareSnapshot(exec.State{Image: image}); p != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("snapshot %s: error %v, want %q", image.SnapshotID(), err, want)
		}
	}
	for _, end := range []ident.Offset{base, base + 2} {
		if p, err := q.PrepareSnapshot(exec.State{Image: imageEndingAt(end, epoch)}); p == nil || err != nil {
			t.Errorf("no snapshot at the boundary %d: %v", end, err)
		}
	}
}

func TestLogIsNotTrimmedForASnapshotThatTheStoreLacks(t *testing.T) {
	q := openQuorum(t, formatted(t, 7), 7)
	loader := grow(t, q, emptyLoader(), 0, 2)
	take(t, q, loader, keepTwo)
	unwritten := q.BeginSnapshot(exec.State{Image: grow(t, q, loader, 2, 4).Image()})

	other := openQuorum(t, formatted(t, 7), 7)
	foreign := other.BeginSnapshot(exec.State{Image: grow(t, other, emptyLoader(), 0, 4).Image()})
	if err := foreign.Write(); err != nil {
		t.Fatal(err)
	}
	for name, p := range map[string]*exec.PendingSnapshot{"unwritten": unwritten, "foreign": foreign} {
		if err := q.EndSnapshot(1, p, nil, keepTwo); err == nil || q.Snapshots().Count != 1 || q.Log().StartOffset() != 0 {
			t.Errorf("%s: error %v, %d snapshots, log start %d", name, err, q.Snapshots().Count, q.Log().StartOffset())
		}
	}
}

func TestUnusableDownloadNeverReplacesTheLocalSnapshot(t *testing.T) {
	for want, c := range map[string]struct {
		epoch  ident.Epoch
		header metadata.SnapshotHeader
	}{
		"older than the local snapshot": {epoch: 3},
		"invalid voter set":             {4, metadata.SnapshotHeader{KRaftVersion: 1, Voters: &batch.Voters{Voters: []batch.Voter{{ID: 1}, {ID: 1}}}}},
	} {
		t.Run(want, func(t *testing.T) {
			fsys := formatted(t, 1, 2, 3)
			id, raw, _ := leaderSnapshot(t, 20)
			if err := (&installer{id: id, bytes: raw, chunk: len(raw)}).drive(openQuorum(t, fsys, 2)); err != nil {
				t.Fatal(err)
			}
			before, disk := snapshotNames(t, fsys), crashed(fsys)
			q := openQuorum(t, disk, 2)
			raw = metadata.AppendSnapshot(nil, imageEndingAt(40, c.epoch), c.header)
			if err := (&installer{id: raft.SnapshotID{End: 40, Epoch: c.epoch}, bytes: raw, chunk: len(raw)}).drive(q); err == nil {
				t.Fatal("the snapshot was installed")
			}
			if failure := q.Core().Install().Failure; q.Err() != nil || failure == nil || !strings.Contains(failure.Error(), want) {
				t.Errorf("quorum error %v, install failure %v", q.Err(), failure)
			}
			if after := snapshotNames(t, disk); !slices.Equal(after, before) {
				t.Errorf("snapshots %v, want %v", after, before)
			}
		})
	}
}
