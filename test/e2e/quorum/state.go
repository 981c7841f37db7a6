package quorum

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/highwater-io/highwater/pkg/metadata"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/internal/rawlog"
)

// expectIdenticalState makes every node write a snapshot of its in-memory state. Each must equal a replay of the
// leader's log to the same offset and contain the acknowledged configs.
func (f *snapshotFixture) expectIdenticalState(ctx context.Context) {
	By("comparing a new snapshot of every node with the leader's log")
	q, ids := f.quorum(ctx), slices.Concat(f.voters, f.brokers)
	dirs, latest, replayed := map[int32]string{}, map[int32]string{}, map[int32][]byte{}
	for _, id := range ids {
		dirs[id] = f.metadataDir(ctx, fw.PodName(id))
	}
	Eventually(ctx, func() error {
		for _, id := range ids {
			latest[id] = latestSnapshot(dirs[id])
			if end, err := endOf(latest[id]); err != nil || end <= q.highWatermark {
				return errors.Join(fmt.Errorf("node %d has no snapshot after offset %d", id, q.highWatermark), f.churn.step(ctx))
			}
		}
		for _, id := range ids {
			// The leader keeps 2 snapshots. If neither precedes this node's, the node needs a newer one.
			want, err := replayTo(dirs[q.leader], latest[id])
			if errors.Is(err, fs.ErrNotExist) {
				return errors.Join(err, f.churn.step(ctx))
			}
			replayed[id] = fw.Must(want, err)
		}
		return nil
	}).Should(Succeed())
	f.awaitCaughtUp(ctx, ids...)
	for _, id := range ids {
		expectSnapshot(dirs[id], latest[id], replayed[id])
		f.expectAcknowledgedConfigs(dirs[id], latest[id])
	}
}

// latestSnapshot returns the name of the newest snapshot in dir, or "".
func latestSnapshot(dir string) string { return slices.Max(append(fw.Must(snapshotFiles(dir)), "")) }

func expectSnapshot(dir, name string, want []byte) {
	GinkgoHelper()
	got := fw.Must(readSnapshot(dir, name))
	Expect(bytes.Equal(got, want)).To(BeTrueBecause("snapshot %s in %s (%d bytes) should equal the expected %d bytes", name, dir, len(got), len(want)))
}

// expectAcknowledgedConfigs replays a snapshot and the following log with the independent decoder.
func (f *snapshotFixture) expectAcknowledgedConfigs(dir, snapshot string) {
	state := newConfigs()
	batches, rest := rawlog.Split(fw.Must(readSnapshot(dir, snapshot)))
	Expect(rest).To(BeEmpty(), "bytes after the last batch of %s in %s", snapshot, dir)
	for _, b := range append(batches, fw.Must(rawlog.ReadDir(dir, fw.Must(endOf(snapshot))))...) {
		Expect(state.replay(b)).To(Succeed(), "offset %d in %s", b.Base, dir)
	}
	Expect(state.differ(f.churn.want)).To(Succeed(), dir)
}

// replayTo rebuilds the named snapshot from the preceding snapshot and the log in dir.
func replayTo(dir, name string) ([]byte, error) {
	want, ok := metadata.ParseSnapshotName(name + metadata.SnapshotSuffix)
	if !ok {
		return nil, fmt.Errorf("%q names no snapshot", name)
	}
	names, err := snapshotFiles(dir)
	if err != nil {
		return nil, err
	}
	base := ""
	for _, n := range names {
		if n < name {
			base = n
		}
	}
	if base == "" {
		return nil, fmt.Errorf("no snapshot before %s among %v: %w", name, names, fs.ErrNotExist)
	}
	raw, err := readSnapshot(dir, base)
	if err != nil {
		return nil, err
	}
	id, _ := metadata.ParseSnapshotName(base + metadata.SnapshotSuffix)
	image, header, err := metadata.ReadSnapshot(raw, id)
	if err != nil {
		return nil, err
	}
	log, err := rawlog.ReadDir(dir, int64(id.EndOffset))
	if err != nil {
		return nil, err
	}
	loader := metadata.NewLoader(image, header.LastContainedLogTimestamp)
	for _, b := range log {
		if b.Base >= int64(want.EndOffset) {
			break
		}
		for decoded, err := range metadata.ReadBatches(b.Raw) {
			if err == nil {
				err = loader.Load(decoded)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	_, image = loader.Publish()
	if image.SnapshotID() != want {
		return nil, fmt.Errorf("from snapshot %s the log leads to %s", base, image.SnapshotID())
	}
	header.LastContainedLogTimestamp = loader.Timestamp()
	return metadata.AppendSnapshot(nil, image, header), nil
}
