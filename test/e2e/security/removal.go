package security

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

var _ = Describe("Removing a chosen broker", Ordered, label, Label("daily", "removal"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{MaxRestartBackoff: time.Second})
	t := newTerminal(c)
	limit := fw.Limit(10 * time.Minute)
	var producer *workload.Producer
	var login []kgo.Opt

	manifest := func(brokers int32) *hwv1alpha1.ReplicaSet {
		rs := highwatertest.NewReplicaSet(c.Namespace, fw.ReplicaSetName, brokers)
		rs.Spec = hwv1alpha1.ReplicaSetSpec{
			Replicas: brokers, Quorum: hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumCombined},
			Storage: hwv1alpha1.StorageSpec{Size: rs.Spec.Storage.Size}, UpdateStrategy: &hwv1alpha1.UpdateStrategy{MinReadySeconds: new(int32(0))},
		}
		return rs
	}
	remove := func(ctx context.Context, args string) string {
		return t.Script(ctx, "kubectl highwater rebalance logs -n "+c.Namespace+" --remove-broker="+args)
	}
	acked := func() int {
		count, _ := producer.Acked()
		return count
	}
	// expectBrokers also asserts that no write has failed, and that every acknowledged one is stored.
	expectBrokers := func(ctx context.Context, reason string, ids ...int32) {
		GinkgoHelper()
		var pods []any
		for _, id := range ids {
			pods = append(pods, HaveField("Name", fw.PodName(id)))
		}
		Eventually(ctx, func(g Gomega) {
			c.Healthy(g, ctx)
			rs := c.ReplicaSet(ctx)
			g.Expect(rs.Status.Conditions).To(ContainElement(And(HaveField("Type", hwv1alpha1.ReplicaSetProgressing), HaveField("Reason", reason))))
			g.Expect(rs.Status.Quorum.Voters).To(Equal(ids))
			g.Expect(c.Partition(ctx, fw.Topic).Status.Assignment).To(ConsistOf(ids))
			g.Expect(c.ListPods(ctx, client.InNamespace(c.Namespace), client.HasLabels{specs.LabelNodeID})).To(ConsistOf(pods...))
		}).Within(fw.Seconds(180)).Should(Succeed())
		Eventually(ctx, acked).Should(BeNumerically(">", acked()+20))
		report := fw.Must(producer.VerifyWith(ctx, append(login, kgo.SeedBrokers(fw.BootstrapService))...))
		Expect([]error{report.Err(), report.Failed}).To(HaveEach(Succeed()))
	}

	BeforeAll(func(ctx SpecContext) {
		rs := manifest(4)
		Expect(c.Client.Create(ctx, rs)).To(Succeed())
		Eventually(ctx, c.ReplicaSet).Within(fw.Seconds(180)).Should(fw.HaveTrue(hwv1alpha1.ReplicaSetReady))
		orders := highwatertest.NewPartition(rs, fw.Topic, 3)
		orders.Spec.ReplicationFactor, orders.Spec.Assignment = nil, []int32{0, 1, 2}
		Expect(c.Client.Create(ctx, orders)).To(Succeed())
		Eventually(ctx, c.Healthy).Within(fw.Seconds(180)).Should(Succeed())

		Eventually(ctx, t.Script).WithArguments("kubectl wait hwu/logs-admin --for=condition=Ready -n " + c.Namespace).Should(fw.ExitWith(0))
		admin, config := loginFrom(ctx, c, "logs-admin"), clientTLS(ctx, c)
		config.ServerName, _ = admin.bootstrap(ctx)
		login = []kgo.Opt{kgo.SASL(admin.mechanism()), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := c.Local.Dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return tls.Client(conn, config), nil
		})}
		producer = workload.Run(fw.Must(workload.NewClient([]string{fw.BootstrapService}, login...)), workload.Config{Topic: fw.Topic, Interval: 10 * time.Millisecond})
		DeferCleanup(producer.Abort)
	}, limit)

	It("is not for a tenant", limit, func(ctx SpecContext) {
		team := newTenant(ctx, c, "team", "team.")
		grantTo(ctx, c, team)
		Expect(t.Script(ctx, "kubectl apply -k config/cli; for role in view operate; do "+
			"kubectl -n team create rolebinding $role --clusterrole=highwater-cli-$role --user=team; done")).To(fw.ExitWith(0))
		Expect(remove(ctx, "0 --as team")).To(fw.ExitWith(1, "hwreplicasets"))
		Expect(c.ReplicaSet(ctx).Spec).To(HaveField("RemovedBrokers", BeNil()))
	})

	It("gives the cause if the broker must stay", limit, func(ctx SpecContext) {
		Expect(remove(ctx, "7")).To(fw.ExitWith(1, "choose broker 0, 1, 2 or 3"))
		Expect(remove(ctx, "0 --dry-run")).To(fw.ExitWith(4, hwv1alpha1.ReasonScaleDownBlocked, "Partition orders"))
		Expect(remove(ctx, "0 --wait -o json")).To(fw.ExitWith(4, `"state": "Blocked"`, "Partition orders"))
		Expect(c.Partition(ctx, fw.Topic).Status.Assignment).To(Equal([]int32{0, 1, 2}))
		Expect(c.ReplicaSet(ctx).Status.Quorum.Voters).To(ConsistOf(int32(0), int32(1), int32(2)))
	})

	It("removes a leader and voter without a failed write", limit, func(ctx SpecContext) {
		c.EditPartition(ctx, fw.Topic, func(spec *hwv1alpha1.PartitionSpec) { spec.Assignment, spec.ReplicationFactor = nil, new(int32(3)) })
		expectBrokers(ctx, hwv1alpha1.ReasonSettled, 1, 2, 3)
		Expect(remove(ctx, "0")).To(fw.ExitWith(0, "complete"), "a repeated command removes no other broker")
		Eventually(ctx, c.Client.Get).WithArguments(c.Key(specs.NodeSecretName(c.ReplicaSet(ctx), 0)), &corev1.Secret{}).Should(fw.BeNotFound())
	})

	It("replaces a broker without a failed write, although the operator is killed", limit, func(ctx SpecContext) {
		Expect(remove(ctx, "2 --replace --dry-run")).To(fw.ExitWith(0, "logs-4", "to empty broker 2"))
		Expect(remove(ctx, "2 --replace")).To(fw.ExitWith(0, `{"replicas":3,"removedBrokers":[0,2]}`))
		Expect(c.KillOperator(ctx)).To(Succeed())
		Expect(remove(ctx, "2 --wait")).To(fw.ExitWith(0, "complete"))
		expectBrokers(ctx, hwv1alpha1.ReasonSettled, 1, 3, 4)
	})

	It("keeps its brokers under a manifest from before", limit, func(ctx SpecContext) {
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { *spec = manifest(3).Spec })
		expectBrokers(ctx, hwv1alpha1.ReasonOmissionHeld, 1, 3, 4)

		By("recreating the ReplicaSet on its volumes, among which are those of the removed brokers")
		Expect(t.Script(ctx, "kubectl delete hwrs logs --cascade=foreground -n "+c.Namespace)).To(fw.ExitWith(0))
		Expect(c.Client.Create(ctx, manifest(3))).To(Succeed())
		Eventually(ctx, c.ReplicaSet).Within(fw.Seconds(180)).Should(fw.HaveTrue(hwv1alpha1.ReplicaSetReady))
		Expect(c.ReplicaSet(ctx).Status.Nodes).To(HaveExactElements(HaveField("Pod", "logs-1"), HaveField("Pod", "logs-3"), HaveField("Pod", "logs-4")))
	})
})
