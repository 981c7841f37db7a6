package operations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/release"
	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	// badImage names a closed port of the Node, so that its pull fails without leaving the host.
	badImage = "localhost:1/highwater:missing"
	// changesPerRestart counts the status updates and pod events that every restart causes.
	changesPerRestart = 6
)

// baselineImage returns the node image of the released commit, or "" if it is unavailable.
func (f *fixture) baselineImage(ctx context.Context) string {
	if !f.Dedicated() {
		if fw.Flags.BaselineImage == "" {
			f.noBaseline = "set HIGHWATER_BASELINE_IMAGE to an image of the released version"
		}
		return fw.Flags.BaselineImage
	}
	dir, err := cluster.Run(ctx, "", fw.Path("hack/baseline-node.sh"))
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 3 {
		_, f.noBaseline, _ = strings.Cut(err.Error(), "NOT RUN: ")
		return ""
	}
	Expect(err).NotTo(HaveOccurred())
	if f.Local == nil {
		return fw.Flags.BaselineImage
	}
	const image = "highwater:baseline"
	f.Local.AddImage(image, strings.TrimSpace(dir))
	return image
}

var buildInfo = regexp.MustCompile(`highwater_build_info\{version="([^"]+)"`)

// versions returns the distinct versions that the running nodes export.
func (f *fixture) versions(ctx context.Context) (versions []string) {
	for _, pod := range f.NodePods(ctx) {
		var metrics string
		if f.Local != nil {
			metrics = fw.Must(f.Local.Pods.Metrics(ctx, pod.Name))
		} else {
			metrics = fw.Must(f.Exec(ctx, monitorPod, "get", fmt.Sprintf("http://%s:%d/metrics", pod.Status.PodIP, specs.PortHTTP)))
		}
		match := buildInfo.FindStringSubmatch(metrics)
		Expect(match).NotTo(BeNil(), "version in the metrics of %s", pod.Name)
		versions = append(versions, match[1])
	}
	slices.Sort(versions)
	return slices.Compact(versions)
}

func (f *fixture) upgrade(ctx context.Context) {
	if f.noBaseline != "" {
		fw.NotRun("%s", f.noBaseline)
	}
	before := f.versions(ctx)
	Expect(before).To(HaveLen(1))
	f.roll(ctx, "roll from the released version", `{"image":null}`)
	Expect(f.versions(ctx)).To(ConsistOf(Not(Equal(before[0]))))
}

// roll applies a patch that must restart every node once, one at a time, and the quorum leader last.
func (f *fixture) roll(ctx context.Context, name, patch string) workload.MonitorReport {
	nodes := slices.Collect(maps.Keys(f.NodePods(ctx)))
	h, report := f.perform(ctx, operation{name: name, changes: changesPerRestart * len(nodes)}, func() { f.patch(ctx, "%s", patch) })
	Expect(h.stopped()).To(ConsistOf(nodes))
	Expect(h.mostDown()).To(Equal(1))
	for i, s := range h.stops {
		Expect(h.leaderAt).To(HaveKey(s.pod), "the restart of node %d should have been recorded in the status", s.node)
		if i < len(h.stops)-1 {
			Expect(h.leaderAt[s.pod]).NotTo(Equal(s.node), "the quorum leader should be last in %v", h.stopped())
		}
	}
	expectPreferredLeaders(report)
	return report
}

func expectPreferredLeaders(report workload.MonitorReport) {
	GinkgoHelper()
	for _, p := range report.Partitions {
		Expect(p.Leader).To(Equal(p.Replicas[0]), "leader of %s", p.Name())
	}
}

func (f *fixture) revertBadImage(ctx context.Context) {
	if f.Local != nil {
		f.Local.AddImage(badImage, GinkgoT().TempDir())
	}
	h, report := f.perform(ctx, operation{name: "bad image and revert", changes: 2 * changesPerRestart}, func() {
		f.patch(ctx, `{"image":%q}`, badImage)
		stalled := fw.HaveTrue(hwv1alpha1.ReplicaSetProgressing).WithReason(hwv1alpha1.ReasonRollStalled)
		Eventually(ctx, f.ReplicaSet).Within(2*time.Minute + fw.Seconds(120)).Should(stalled) // The kubelet may retry for 2 minutes first.
		f.awaitAcks(ctx)
		Consistently(ctx, f.ReplicaSet).WithTimeout(5 * time.Second).Should(stalled)
		f.patch(ctx, `{"image":null}`)
	})
	if f.ReplicaSet(ctx).Status.FormatVersion() == int32(release.Current) {
		Expect(h.stopped()).To(BeEmpty(), "only the probe should get the bad image")
	} else {
		Expect(h.stopped()).To(And(HaveLen(2), HaveEach(h.stops[0].node)), "one node should get the bad image, and then the previous one")
	}
	expectPreferredLeaders(report)
}
