package quorum

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/internal/rawlog"
	"github.com/highwater-io/highwater/test/internal/snapshottap"
)

const (
	metricLogStart      = "highwater_metadata_log_start_offset"
	metricSnapshotBytes = "highwater_metadata_snapshot_bytes"
	metricInstalling    = "highwater_metadata_snapshot_installing"
	metricInstalled     = "highwater_metadata_snapshots_installed_total"
)

// install is one node's snapshot install.
type install struct {
	*snapshotFixture
	id            int32
	pod           string
	pid           int
	dir           string // the node's metadata log
	snapshotBytes int64  // of the leader's latest snapshot
	before        quorumState
	tap           *snapshottap.Tap
	conditions    *conditionLog
	oldEvents     map[string]bool // by name
}

// outcome is what a spec expects of an install.
type outcome struct {
	undisturbed     bool // 1 download, and no election, restart or failure event
	superseded      bool // newer snapshots have replaced the transferred one on disk
	killed          bool // the node restarted, which resets its counters
	reportsProgress bool
	reportsFailure  bool
	corruptBytes    int
}

// fallBehind stops a node, changes metadata until the leader's log starts after the node's ends, and taps its links.
func (f *snapshotFixture) fallBehind(ctx context.Context, r role) *install {
	id := f.randomFollower(ctx, r)
	in := &install{snapshotFixture: f, id: id, pod: fw.PodName(id)}
	f.stop(ctx, in.pod)
	in.dir = f.metadataDir(ctx, in.pod)
	end := logEnd(in.dir)

	By(fmt.Sprintf("changing metadata until the leader's log starts after offset %d", end))
	leader := fw.PodName(f.quorum(ctx).leader)
	Expect(f.churn.connect(ctx)).To(Succeed())
	Eventually(ctx, func() float64 {
		Expect(f.churn.step(ctx)).To(Succeed())
		return fw.Must(f.Local.Pods.Metric(ctx, leader, metricLogStart))
	}).Within(fw.Seconds(90)).WithPolling(time.Millisecond).Should(BeNumerically(">", end))
	in.snapshotBytes = int64(fw.Must(f.Local.Pods.Metric(ctx, leader, metricSnapshotBytes)))
	in.before = f.quorum(ctx)

	var voterPods []string
	for _, id := range f.voters {
		voterPods = append(voterPods, fw.PodName(id))
	}
	in.tap = fw.Must(snapshottap.New(fw.Background(), f.Local.Pods, in.pod, voterPods))
	DeferCleanup(in.tap.Close)
	return in
}

func logEnd(dir string) int64 {
	if log := fw.Must(rawlog.ReadDir(dir, 0)); len(log) > 0 {
		return log[len(log)-1].Next
	}
	if name := latestSnapshot(dir); name != "" {
		return fw.Must(endOf(name))
	}
	return 0
}

func (in *install) start(ctx context.Context) {
	By("starting " + in.pod)
	in.recordReports(ctx)
	Expect(in.Local.Pods.Cordon(ctx, false)).To(Succeed())
	in.awaitNewProcess(ctx)
}

func (in *install) awaitNewProcess(ctx context.Context) {
	Eventually(ctx, func(g Gomega) {
		pids, err := in.Local.PIDs(in.pod)
		g.Expect(pids, err).To(ConsistOf(Not(Equal(in.pid))))
		in.pid = pids[0]
	}).Should(Succeed())
}

// transfer returns what the tap has seen, and fails if the node violated the protocol.
func (in *install) transfer() *snapshottap.Seen {
	GinkgoHelper()
	return new(fw.Must(in.tap.Look()))
}

func (in *install) verify(ctx context.Context, want outcome) {
	By("waiting for " + in.pod + " to finish the install")
	Eventually(ctx, func(g Gomega) {
		in.transfer()
		g.Expect(in.Local.Pods.Metric(ctx, in.pod, metricInstalling)).To(BeZero())
		g.Expect(in.quorum(ctx).logEnds[in.id]).To(BeNumerically(">=", in.before.highWatermark))
	}).Within(fw.Seconds(90)).Should(Succeed())
	in.verifyTransfer(ctx, want)
	in.verifyDisk(ctx, want)
	in.verifyReports(ctx, want)
	in.installs++
	Eventually(ctx, in.Healthy).Should(Succeed())
	if want.undisturbed {
		in.expectIdenticalState(ctx)
	}
}

func (in *install) verifyTransfer(ctx context.Context, want outcome) {
	t := in.transfer()
	fw.Logf("%d bytes of snapshot %s in %d chunks and %d downloads", t.Bytes, t.Last.Snapshot, t.Pieces, t.Downloads)
	Expect(t.Last.Whole()).To(BeTrueBecause("all %d bytes should have passed, not %d", t.Last.Size, len(t.Last.Content)))
	Expect(t.Flipped).To(Equal(want.corruptBytes), "corrupted bytes")
	Expect(partials(in.dir)).To(BeEmpty())
	if !want.killed {
		Expect(in.Local.Pods.Metric(ctx, in.pod, metricInstalled)).To(Equal(1.0))
	}
	if want.undisturbed {
		Expect(in.Local.PIDs(in.pod)).To(ConsistOf(in.pid))
		Expect(in.Pod(ctx, in.pod)).To(HaveField("Status.ContainerStatuses", HaveEach(HaveField("RestartCount", BeZero()))))
		Expect(t.Downloads).To(Equal(1), "downloads")
		Expect(t.Votes+t.PreVotes).To(BeZero(), "Vote requests during the install")
		q := in.quorum(ctx)
		Expect(q.epoch).To(Equal(in.before.epoch), "quorum epoch")
		Expect(q.leader).To(Equal(in.before.leader), "quorum leader")
	}
}

// verifyDisk compares the snapshot and the following log with those of the voter that sent it.
func (in *install) verifyDisk(ctx context.Context, want outcome) {
	in.awaitCaughtUp(ctx, in.id)
	sent := in.transfer().Last
	senderDir, end := in.metadataDir(ctx, sent.Server), fw.Must(endOf(sent.Snapshot))
	log := fw.Must(rawlog.ReadDir(in.dir, end))
	Expect(sameBatches(log, fw.Must(rawlog.ReadDir(senderDir, end)))).To(Succeed())
	if want.superseded {
		return
	}
	Expect(log[0].Base).To(Equal(end), "first offset after the snapshot")
	expectSnapshot(in.dir, sent.Snapshot, sent.Content)
	expectSnapshot(senderDir, sent.Snapshot, sent.Content)
	in.expectAcknowledgedConfigs(in.dir, sent.Snapshot)
}
