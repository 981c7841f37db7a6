package operations

import (
	"time"

	. "github.com/onsi/ginkgo/v2"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("Operations in Dedicated mode", Ordered, Label("lifecycle", "operations", "dedicated", "slow"), func() {
	defineSpecs(hwv1alpha1.QuorumDedicated)
})

var _ = Describe("Operations in Combined mode", Ordered, Label("lifecycle", "operations", "combined", "slow"), func() {
	defineSpecs(hwv1alpha1.QuorumCombined)
})

var _ = Describe("Volume changes in Dedicated mode", Ordered, Label("lifecycle", "operations", "volumes", "dedicated", "slow"), func() {
	defineMigrationSpecs(hwv1alpha1.QuorumDedicated)
})

var _ = Describe("Volume changes in Combined mode", Ordered, Label("lifecycle", "operations", "volumes", "combined", "slow"), func() {
	defineMigrationSpecs(hwv1alpha1.QuorumCombined)
})

func defineMigrationSpecs(mode hwv1alpha1.QuorumMode) {
	f := &fixture{Cluster: fw.NewCluster(fw.Setup{MaxRestartBackoff: time.Second}), mode: mode}
	limit := fw.Limit(15 * time.Minute)

	BeforeAll(f.startForMigration, limit)
	AfterAll(f.printResults)

	It("keeps every volume while the new storage class does not exist", limit, f.revertMissingClass)
	It("changes the storage class of every node, one at a time", limit, f.changeClass)
	It("shrinks the brokers' volumes under topics with 1 replica", fw.NeedsLocal, limit, f.shrinkUnreplicated)
}

func defineSpecs(mode hwv1alpha1.QuorumMode) {
	f := &fixture{Cluster: fw.NewCluster(fw.Setup{CustomImages: true, MaxRestartBackoff: time.Second}), mode: mode}
	limit := fw.Limit(15 * time.Minute)

	BeforeAll(f.start, limit)
	AfterAll(f.printResults)

	It("spreads the voters over the zones", fw.NeedsKubelet, limit, f.expectVotersSpread)
	It("rolls from the released version, one node at a time and the quorum leader last", limit, f.upgrade)
	It("stops a bad image after at most one pod, and repairs it when the spec is reverted", limit, f.revertBadImage)
	It("scales from 3 to 5 brokers and rebalances", limit, f.scaleUp)
	It("takes racks from Node labels", fw.NeedsLocal, limit, f.enableRacks)
	It("restarts the brokers of a rack together", fw.NeedsLocal, limit, f.restartByRack)
	It("scales from 5 to 3 brokers", limit, f.scaleDown)
	It("survives a drain of every Node", limit, f.drainNodes)
	It("replaces a broker's deleted volume", limit, f.replaceVolume)
	It("hibernates and wakes", limit, f.hibernate)
	It("recovers from the loss of a majority of the voters' volumes", fw.NeedsLocal, limit, f.recoverQuorum)
}
