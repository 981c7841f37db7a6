package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/internal/localkube"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// loseLeaders kills the leaders of new Partitions, and returns how long the resulting changes took to reach the status.
func (m *measurement) loseLeaders(ctx context.Context) []time.Duration {
	const kills = 2 // A third ISR exit of one broker would count as flapping.
	m.commitToStatus = nil
	for n := range kills {
		name := fmt.Sprint("failover-", n)
		stop := m.createAndWatch(ctx, name)
		leader, _ := m.Leader(ctx, name)
		epoch := m.history.latest()
		fw.Must(m.Local.KillProcess(fw.PodName(leader)))
		m.measureUntil(ctx, epoch, func(isr []int32) bool { return !slices.Contains(isr, leader) })
		stop()
	}
	return m.commitToStatus
}

// restartOperatorOnSlowLink uses a delay at which connecting and the first fetch exceed the observer's default timeout.
func (m *measurement) restartOperatorOnSlowLink(ctx context.Context) {
	const name = "slow-link"
	defer m.createAndWatch(ctx, name)()
	defer m.Local.StartProducer(name, 20*time.Millisecond).Abort()
	leader, followers := m.Leader(ctx, name)
	delay := localkube.FaultRequest{Action: "delay", From: fw.Operator, To: "*", Listener: "*", Delay: 400 * time.Millisecond}
	Expect(m.Local.Network.Fault(ctx, delay)).To(Succeed())
	Expect(m.KillOperator(ctx)).To(Succeed())
	restarted := time.Now()
	m.Local.CutReplication(ctx, followers[0], fw.PodName(leader))
	Eventually(ctx, func() bool {
		_, found := m.watcher.first(restarted, func(s seen) bool { return s.inSync == metav1.ConditionFalse })
		return found
	}).Within(fw.Seconds(45)).Should(BeTrueBecause("the restarted operator should report the follower"))
	AddReportEntry("restart to status", time.Since(restarted).Round(time.Second).String())
}
