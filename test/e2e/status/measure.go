package status

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// cutsPerFollower stays below the 3 ISR exits that count as flapping and delay status updates (ADR 18).
const cutsPerFollower = 2

type measurement struct {
	*fw.Cluster
	random  *rand.Rand
	log     *metadataLog
	history history
	watcher *watcher
	lagMax  time.Duration
	began   time.Time

	commitToStatus, appendToStatus, fetchToOutOfSync []time.Duration
}

func (m *measurement) detectionLimit() time.Duration { return m.lagMax*3/2 + time.Second }

func (m *measurement) run(ctx context.Context) {
	rs := m.ReplicaSet(ctx)
	m.lagMax = fw.Must(rs.Spec.Defaults.ReplicaLagTimeMax.Parse())
	m.log = fw.Must(openMetadataLog(m.Local.Viewer(ctx), m.history.add))
	m.history.follow(fw.Topic)
	go m.log.run(fw.Background())
	// Brokers register as fenced. Read past those records, which precede the sample topic.
	Eventually(ctx, m.history.latest).Should(BeNumerically(">=", 0))

	m.began = time.Now()
	for n := 1; len(m.commitToStatus) < *changes; n++ {
		m.measurePartition(ctx, fmt.Sprintf("latency-%d", n))
	}
}

// createAndWatch creates a Partition like the sample, and waits until all are healthy. stop ends the watch.
func (m *measurement) createAndWatch(ctx context.Context, name string) (stop func()) {
	By("creating Partition " + name)
	Eventually(ctx, m.Healthy).Within(fw.Seconds(60)).Should(Succeed())
	ctx, stop = context.WithCancel(ctx)
	m.history.follow(name)
	p := &hwv1alpha1.Partition{ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: name}, Spec: m.Partition(ctx, fw.Topic).Spec}
	Expect(m.Client.Create(ctx, p)).To(Succeed())
	m.watcher = &watcher{client: m.Client, name: name}
	go m.watcher.run(ctx)
	Eventually(ctx, func(g Gomega) {
		g.Expect(m.history.latest()).To(BeNumerically(">=", 0), "partition epoch in the metadata log; %v", m.log.lastErr())
		m.Healthy(g, ctx)
	}).Within(fw.Seconds(30)).Should(Succeed())
	return stop
}

func (m *measurement) measurePartition(ctx context.Context, name string) {
	defer m.createAndWatch(ctx, name)()
	defer m.Local.StartProducer(name, 20*time.Millisecond).Abort()

	for round := 0; len(m.commitToStatus) < *changes; round++ {
		leader, followers := m.Leader(ctx, name)
		if round == cutsPerFollower*len(followers) {
			return
		}
		m.cutAndHeal(ctx, followers[round%len(followers)], fw.PodName(leader))
	}
}

func (m *measurement) cutAndHeal(ctx context.Context, follower int32, leaderPod string) {
	By(fmt.Sprintf("blocking the fetches of follower %d", follower))
	// The leader checks for lag every lagMax/2. Randomize the phase of the cut within that period.
	fw.Delay(ctx, time.Duration(m.random.Int64N(int64(m.lagMax/2))))
	epoch, cut := m.history.latest(), time.Now()
	m.Local.CutReplication(ctx, follower, leaderPod)
	status := m.awaitStatus(ctx, cut, func(s seen) bool { return s.inSync == metav1.ConditionFalse })
	lastFetch := fw.Must(m.Local.Network.LastPassed(ctx, fw.PodName(follower), leaderPod, "INTERNAL"))
	Expect(lastFetch.IsZero()).To(BeFalseBecause("the proxy should have seen a fetch"))
	Expect(lastFetch).To(BeTemporally("<=", status.at))
	m.fetchToOutOfSync = append(m.fetchToOutOfSync, status.at.Sub(lastFetch))
	epoch = m.measureUntil(ctx, epoch, func(isr []int32) bool { return !slices.Contains(isr, follower) })

	m.Local.HealReplication(ctx, follower, leaderPod)
	m.measureUntil(ctx, epoch, func(isr []int32) bool { return slices.Contains(isr, follower) })
	Eventually(ctx, m.Healthy).Should(Succeed())
}

// measureUntil measures every ISR change after a partition epoch, up to the expected one, and returns its epoch.
func (m *measurement) measureUntil(ctx context.Context, epoch int32, expected func(isr []int32) bool) int32 {
	for {
		var change isrChange
		Eventually(ctx, func(g Gomega) {
			var found bool
			change, found = m.history.next(epoch)
			g.Expect(found).To(BeTrueBecause("an ISR change should follow partition epoch %d; %v", epoch, m.log.lastErr()))
		}).Within(wait.Scaled(6 * m.detectionLimit())).Should(Succeed())
		epoch = change.epoch

		status := m.awaitStatus(ctx, time.Time{}, func(s seen) bool { return s.epoch >= epoch })
		if status.epoch == epoch {
			Expect(status.isr).To(Equal(change.isr), "ISR at partition epoch %d", epoch)
		}
		m.commitToStatus = append(m.commitToStatus, max(0, status.at.Sub(change.at)))
		m.appendToStatus = append(m.appendToStatus, status.at.Sub(change.appended))
		if expected(change.isr) {
			return epoch
		}
	}
}

func (m *measurement) awaitStatus(ctx context.Context, after time.Time, matches func(seen) bool) (status seen) {
	GinkgoHelper()
	Eventually(ctx, func() (found bool, _ error) {
		status, found = m.watcher.first(after, matches)
		return found, m.watcher.failed()
	}).Within(wait.Scaled(6 * m.detectionLimit())).Should(BeTrueBecause("the watch should deliver a matching status"))
	return status
}
