package replication

import (
	"errors"
	"os"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/devcluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/loopvolume"
)

const (
	volumeBytes = 160 << 20
	// thinPoolBytes is the real capacity behind a thinly provisioned volume.
	thinPoolBytes = 48 << 20
)

var _ = Describe("A broker with a failing disk", Ordered, Label("disk", "root", "slow"), fw.NeedsLocal, func() {
	BeforeAll(func(ctx SpecContext) {
		err := loopvolume.Usable(ctx)
		if errors.Is(err, devcluster.ErrNotRun) {
			fw.NotRun("%v", err)
		}
		Expect(err).NotTo(HaveOccurred())
	})
	f := &diskFixture{Cluster: fw.NewCluster(fw.Setup{Manifests: fw.Samples}), outages: map[int32]int{}}
	BeforeAll(func(ctx SpecContext) { f.traffic = f.StartTraffic(ctx, "") })

	DescribeTable("goes offline and recovers without a restart", func(ctx SpecContext, freeBytes int) {
		b := f.leader(ctx)
		b.mount(ctx)
		ballast := fw.Must(b.volume.Fill(int64(freeBytes)))
		b.expectOffline(ctx, nodeapi.DiskFull)
		Expect(os.Remove(ballast)).To(Succeed())
		b.expectOnline(ctx)
		b.expectNoRestart()
	},
		Entry("when free space is below the 5% reserve", volumeBytes/40),
		Entry("when no space is left", 0),
	)

	It("goes offline while the file system is read-only", func(ctx SpecContext) {
		b := f.leader(ctx)
		b.mount(ctx)
		if err := b.volume.Fault(); err != nil {
			fw.NotRun("the kernel cannot inject ext4 errors: %v", err)
		}
		b.expectOffline(ctx, nodeapi.ReadOnly, nodeapi.IOError)

		By("repairing the volume, which requires the broker to have closed its files")
		Eventually(ctx, b.volume.Repair).Should(Succeed())
		if reason, err := b.offlineReason(ctx); err != nil || reason == nodeapi.IOError {
			By("restarting the broker, because the error surfaced in fsync")
			Expect(b.volume.Restart(ctx)).To(Succeed())
		}
		b.expectOnline(ctx)
		b.expectNoRestart()
	})

	It("stays offline after a failed fsync until it is restarted", func(ctx SpecContext) {
		b := f.leader(ctx)
		Expect(b.volume.Thin(ctx, thinPoolBytes)).To(Succeed())
		// Without a journal, ext4 stays writable and only fsync reports the lost writes.
		b.mount(ctx, "-O", "^has_journal")
		ballast := fw.Must((&loopvolume.Volume{At: b.volume.Backing}).Fill(0))
		b.expectOffline(ctx, nodeapi.IOError)

		By("growing the pool, so that a retried fsync would succeed")
		Expect(os.Remove(ballast)).To(Succeed())
		Expect(b.volume.Grow(ctx, 2*volumeBytes)).To(Succeed())
		Consistently(ctx, b.offlineReason).WithTimeout(40 * time.Second).ShouldNot(BeEmpty())
		b.expectNoRestart()

		By("repairing the volume and restarting the broker")
		Eventually(ctx, func() error {
			_, _ = f.Local.KillProcess(b.volume.Pod) // it may be between restarts
			return b.volume.Repair(ctx)
		}).Should(Succeed())
		Expect(b.volume.Restart(ctx)).To(Succeed())
		b.expectOnline(ctx)
	})

	It("has stored every acknowledged record once and in order", fw.Limit(2*time.Minute), func(ctx SpecContext) {
		f.traffic.Stop(ctx)
		f.traffic.Verify(ctx)
	})
})
