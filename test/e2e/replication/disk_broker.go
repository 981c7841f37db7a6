package replication

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/loopvolume"
)

type diskFixture struct {
	*fw.Cluster
	traffic fw.Traffic
	outages map[int32]int // log directory failures by broker
}

// broker is the broker whose disk fails.
type broker struct {
	*diskFixture
	id     int32
	volume *loopvolume.Node
}

// leader selects the partition leader and restores its original volume after the spec.
func (f *diskFixture) leader(ctx context.Context) *broker {
	id, _ := f.Leader(ctx, fw.Topic)
	b := &broker{f, id, fw.Must(loopvolume.Of(ctx, f.Local.Pods, fw.PodName(id), GinkgoT().TempDir()))}
	DeferCleanup(func(ctx SpecContext) {
		if fw.Must(b.volume.MoveOut(ctx)) && !CurrentSpecReport().Failed() {
			Expect(b.volume.Restart(ctx)).To(Succeed())
			b.expectOnline(ctx)
		}
	})
	return b
}

func (b *broker) mount(ctx context.Context, mkfsArgs ...string) {
	By("moving the data of " + b.volume.Pod + " to a loop device")
	Expect(b.volume.MoveIn(ctx, volumeBytes, mkfsArgs...)).To(Succeed())
	b.expectOnline(ctx)
}

func (b *broker) expectOffline(ctx context.Context, reasons ...string) {
	By("waiting for the log directory to go offline")
	var reason string
	Eventually(ctx, func() (_ string, err error) {
		reason, err = b.offlineReason(ctx)
		return reason, err
	}).Should(BeElementOf(reasons))
	b.outages[b.id]++

	By("waiting for the other brokers to serve the partition")
	Eventually(ctx, b.Partition).WithArguments(fw.Topic).Should(And(
		HaveField("Status.Leader", HaveValue(And(BeNumerically(">=", 0), Not(Equal(b.id))))),
		HaveField("Status.ISR", Not(ContainElement(b.id)))))
	fw.AwaitAcks(ctx, b.traffic)

	By("waiting for the ReplicaSet to report " + reason)
	Eventually(ctx, b.NodeStatus).WithArguments(b.id).Should(And(HaveField("LogDir", hwv1alpha1.LogDirOffline), HaveField("LogDirReason", reason)))
	Eventually(ctx, func(g Gomega) {
		rs := b.ReplicaSet(ctx)
		g.Expect(rs).To(fw.HaveFalse(hwv1alpha1.ReplicaSetReplicasAvailable).WithReason(hwv1alpha1.ReasonLogDirOffline))
		g.Expect(meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetReplicasAvailable).Message).
			To(And(fw.Mention(b.volume.Pod), fw.Mention(reason)))
		g.Expect(b.events(ctx, hwv1alpha1.EventLogDirOffline)).To(HaveLen(b.outages[b.id]))
	}).Within(fw.Seconds(30)).Should(Succeed())
	b.expectNoRestart()
}

func (b *broker) expectOnline(ctx context.Context) {
	By("waiting for " + b.volume.Pod + " to be in sync")
	Eventually(ctx, func(g Gomega) {
		g.Expect(b.offlineReason(ctx)).To(BeEmpty())
		g.Expect(b.NodeStatus(ctx, b.id).LogDir).To(Equal(hwv1alpha1.LogDirOnline))
		b.Healthy(g, ctx)
	}).Within(fw.Seconds(120)).Should(Succeed())
	Eventually(ctx, func(g Gomega) {
		g.Expect(b.events(ctx, hwv1alpha1.EventLogDirOffline)).To(HaveLen(b.outages[b.id]))
		g.Expect(b.events(ctx, hwv1alpha1.EventLogDirOnline)).To(HaveLen(b.outages[b.id]))
	}).Within(fw.Seconds(30)).Should(Succeed())
}

// expectNoRestart checks that the process is the one that the spec last started.
func (b *broker) expectNoRestart() {
	GinkgoHelper()
	Expect(b.Local.PIDs(b.volume.Pod)).To(Equal(b.volume.Ran), "%s restarted", b.volume.Pod)
}

func (b *broker) events(ctx context.Context, reason string) []eventsv1.Event {
	return slices.DeleteFunc(b.Events(ctx, reason), func(e eventsv1.Event) bool { return !fw.Mentions(e.Note, b.volume.Pod) })
}

var offlineMetric = regexp.MustCompile(`(?m)^highwater_log_dir_offline_reason\{reason="(\w+)"\} 1$`)

// offlineReason reads the reason from the broker's metrics. It is empty while the log directory is online.
func (b *broker) offlineReason(ctx context.Context) (string, error) {
	metrics, err := b.Local.Pods.Metrics(ctx, b.volume.Pod)
	if err != nil {
		return "", err
	}
	if match := offlineMetric.FindStringSubmatch(metrics); match != nil {
		return match[1], nil
	}
	if !strings.Contains(metrics, "\nhighwater_log_dir_offline 0\n") {
		return "", fmt.Errorf("%s exports no log directory state", b.volume.Pod)
	}
	return "", nil
}
