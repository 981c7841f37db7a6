package security

import (
	"context"
	"net/http"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("Mutual TLS in a running cluster, under a producer", Ordered, label, Label("migration"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{MaxRestartBackoff: time.Second})
	stages := []hwv1alpha1.TLSStage{hwv1alpha1.TLSOff, hwv1alpha1.TLSAccept, hwv1alpha1.TLSPrefer, hwv1alpha1.TLSRequire}
	var traffic fw.Traffic

	// migrate waits until all pods have the final stage. It kills the operator once on the way.
	migrate := func(ctx context.Context) {
		GinkgoHelper()
		killed := false
		Eventually(ctx, func() []hwv1alpha1.TLSStage {
			var found []hwv1alpha1.TLSStage
			var ranks []int
			for _, pod := range c.ListPods(ctx, client.InNamespace(c.Namespace), client.MatchingLabels{specs.LabelReplicaSet: fw.ReplicaSetName}) {
				found, ranks = append(found, specs.StageOf(&pod)), append(ranks, slices.Index(stages, specs.StageOf(&pod)))
			}
			Expect(slices.Max(ranks)-slices.Min(ranks)).To(BeNumerically("<=", 1), "stages %v", found)
			if !killed && slices.Contains(found, hwv1alpha1.TLSAccept) && slices.Contains(found, hwv1alpha1.TLSPrefer) {
				Expect(c.ReplicaSet(ctx)).To(fw.HaveFalse(hwv1alpha1.ReplicaSetSecured).WithReason(hwv1alpha1.ReasonTLSMigrating))
				killed = c.KillOperator(ctx) == nil
			}
			return found
		}).Within(fw.Seconds(600)).Should(And(HaveLen(len(specs.Nodes(omission.InForce(c.ReplicaSet(ctx))))), HaveEach(hwv1alpha1.TLSRequire)))
		Expect(killed).To(BeTrue())
		Eventually(ctx, c.ReplicaSet).Within(fw.Seconds(120)).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing))
		expectOperatorConnected(ctx, c)
		fw.AwaitAcks(ctx, traffic)
		traffic.Verify(ctx)
	}
	plaintextFacts := func(ctx context.Context) int {
		GinkgoHelper()
		request := fw.Must(http.NewRequestWithContext(ctx, http.MethodGet, "http://"+fw.Must(c.Local.Address(ctx, 0, "http"))+"/facts", http.NoBody))
		response, err := http.DefaultClient.Do(request)
		Expect(err).NotTo(HaveOccurred())
		defer response.Body.Close()
		return response.StatusCode
	}

	BeforeAll(func(ctx SpecContext) {
		startWithoutTLS(ctx, c)
		traffic = c.StartTraffic(ctx, "")
	})

	It("is reported as missing", func(ctx SpecContext) {
		Eventually(ctx, c.ReplicaSet).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetSecured).WithReason(hwv1alpha1.ReasonTLSMigrating))
		Expect(plaintextFacts(ctx)).To(Equal(http.StatusOK))
	})

	It("is turned on without a failed write", func(ctx SpecContext) {
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Paused = false })
		migrate(ctx)
		Expect(c.ReplicaSet(ctx)).To(fw.HaveFalse(hwv1alpha1.ReplicaSetSecured).WithReason(hwv1alpha1.ReasonPlaintextListener))
		Expect(plaintextFacts(ctx)).To(BeElementOf(http.StatusUnauthorized, http.StatusForbidden))
		Expect(len(c.Events(ctx, hwv1alpha1.EventTLSStageChanged))).To(BeNumerically(">=", 3))
	}, fw.Limit(15*time.Minute))

	It("stays on without spec.tls", func(ctx SpecContext) {
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TLS = nil })
		Eventually(ctx, c.ReplicaSet).Should(And(fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing), HaveField("Status.TLS.Stage", hwv1alpha1.TLSRequire)))
		Expect(plaintextFacts(ctx)).To(BeElementOf(http.StatusUnauthorized, http.StatusForbidden))
	})
})
