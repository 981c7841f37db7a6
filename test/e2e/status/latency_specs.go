package status

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var changes = flag.Int("changes", 24, "latency: number of ISR changes to measure, at least 20")

var _ = Describe("The Partition status", Ordered, ContinueOnFailure, Label("latency", "slow"), fw.NeedsLocal, func() {
	BeforeAll(func() { Expect(*changes).To(BeNumerically(">=", 20), "-changes") })
	m := &measurement{Cluster: fw.NewCluster(fw.Setup{Manifests: fw.Samples}), random: rand.New(rand.NewPCG(fw.Flags.Seed, 0))}
	BeforeAll(m.run)

	It("shows every ISR change within 1 s of its commit", func() {
		report("append to status", m.appendToStatus)
		report("commit to status", m.commitToStatus)
		Expect(slices.Max(m.commitToStatus)).To(BeNumerically("<", time.Second))
	})

	It("shows InSync=False within 1.5 times replicaLagTimeMax plus 1 s of the last fetch", func() {
		report("last fetch to InSync=False", m.fetchToOutOfSync)
		Expect(slices.Max(m.fetchToOutOfSync)).To(BeNumerically("<=", m.detectionLimit()))
	})

	It("was measured without any broker being fenced", func() {
		Expect(m.history.fencedSince(m.began)).To(BeEmpty())
	})

	It("shows the loss of a leader within 1 s of its commit", func(ctx SpecContext) {
		samples := m.loseLeaders(ctx)
		report("lost leader to status", samples)
		Expect(slices.Max(samples)).To(BeNumerically("<", time.Second))
	})

	It("is current again soon after the operator restarts with 400 ms of delay each way", m.restartOperatorOnSlowLink)
})

func report(name string, samples []time.Duration) {
	slices.Sort(samples)
	AddReportEntry(name, fmt.Sprintf("n=%d p50=%d ms p99=%d ms max=%d ms", len(samples),
		quantile(samples, 50).Milliseconds(), quantile(samples, 99).Milliseconds(), slices.Max(samples).Milliseconds()))
}

// quantile returns the nearest-rank percentile of sorted samples.
func quantile(sorted []time.Duration, percent int) time.Duration {
	return sorted[(len(sorted)*percent+99)/100-1]
}
