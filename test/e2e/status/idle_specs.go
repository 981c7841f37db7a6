package status

import (
	"flag"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var (
	minutes = flag.Float64("minutes", 2, "idle: length of the observation")
	load    = flag.Bool("load", false, "idle: produce records during the observation")
)

// settleTime covers the writes that follow readiness: withdrawing format permits and emitting the last events.
const settleTime = 20 * time.Second

var _ = Describe("An idle operator", Ordered, Label("idle", "slow"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples, Audit: true})

	It("writes nothing but its Lease", func(ctx SpecContext) {
		if *load {
			c.Local.StartProducer(fw.Topic, 20*time.Millisecond)
		}
		fw.Delay(ctx, settleTime)

		// Requests for these missing objects delimit the observation in the audit log.
		const begin, end = "idle-begin", "idle-end"
		duration := time.Duration(*minutes * float64(time.Minute))
		By("observing for " + duration.String())
		Expect(c.Client.Get(ctx, c.Key(begin), &corev1.ConfigMap{})).To(fw.BeNotFound())
		Consistently(ctx, c.Healthy).WithTimeout(duration).Should(Succeed())
		Expect(c.Client.Get(ctx, c.Key(end), &corev1.ConfigMap{})).To(fw.BeNotFound())

		var requests tally
		Eventually(ctx, func() (err error) {
			requests, err = read(c.Local.AuditLog, begin, end)
			return err
		}).Within(fw.Seconds(30)).Should(Succeed())
		requests.print()
		Expect(requests.verdict()).To(Succeed())
	})
})
