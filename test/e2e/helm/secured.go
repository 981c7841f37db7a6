package helm

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("a secured first cluster", Ordered, Label("helm", "release", "helm-secured", "slow"), fw.NeedsKubelet, func() {
	BeforeAll(requireHelm)
	f := &fixture{Cluster: fw.NewCluster(fw.Setup{NoInstall: true})}
	BeforeAll(func(ctx SpecContext) { f.prepare(ctx) })

	for _, method := range []string{"ScramSHA512", "Certificate", "ServiceAccount"} {
		It("passes helm test on a listener with "+method, fw.Limit(10*time.Minute), func(ctx SpecContext) {
			deploy(ctx, "upgrade", "--install", release, f.packaged, smallCluster+",replicaSet.namespace="+f.Namespace,
				`--set-json=replicaSet.spec.networkPolicy={}`,
				`--set-json=replicaSet.spec.listeners=[{"name":"tls","port":9096,"tls":true,"authentication":["`+method+`"]}]`)
			Eventually(ctx, f.ReplicaSet).Within(fw.Seconds(240)).Should(And(fw.HaveTrue(hwv1alpha1.ReplicaSetSecured),
				HaveField("Status.Listeners", ConsistOf(HaveField("Security.Authentication", ConsistOf(BeEquivalentTo(method)))))))
			Expect(helmTest(ctx, fw.SystemNamespace)).To(And(ContainSubstring("ok: a record is produced"), ContainSubstring("ok: User highwater-helm-test is deleted")))
		})
	}
})
