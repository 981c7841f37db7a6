package daily

import (
	"context"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partition"
	"github.com/highwater-io/highwater/internal/cli/status"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// planOf returns the transcript of plan -f for some Topics and Users.
func planOf(ctx context.Context, team *fw.Team, flags string, objects ...client.Object) string {
	GinkgoHelper()
	var manifests []string
	for _, object := range objects {
		object.GetObjectKind().SetGroupVersionKind(fw.Must(team.Client.GroupVersionKindFor(object)))
		manifests = append(manifests, string(fw.Must(yaml.Marshal(object))))
	}
	cmd := team.Command(ctx, "kubectl-highwater plan -f - "+flags)
	cmd.Stdin = strings.NewReader(strings.Join(manifests, "\n---\n"))
	return fw.Transcript(cmd)
}

var _ = Describe("The plugin's reports in a tenant's namespace", Ordered, Label("daily", "daily-tenant", "daily-tenant-reports"), fw.NeedsLocal, func() {
	c := fw.NewTenancy()
	shop, bank := c.Shop, c.Bank
	orders := func(team *fw.Team, partitions int32, retention hwv1alpha1.Duration) *hwv1alpha1.Topic {
		t := team.NewTopic(team.Prefix+"orders", partitions)
		t.Spec.Retention = &hwv1alpha1.Retention{Time: &retention}
		return t
	}

	BeforeAll(func(ctx SpecContext) {
		for _, team := range []*fw.Team{shop, bank} {
			team.Create(ctx, orders(team, 4, "1h"))
			Eventually(ctx, team.Plugin).WithArguments("produce " + team.Prefix + "orders --partition 1 <<< first").Should(fw.ExitWith(0))
		}
	})

	It("show the tenant's own topics, and its limit", func(ctx SpecContext) {
		for team, other := range map[*fw.Team]string{shop: "bank", bank: "shop"} {
			Eventually(ctx, team.Plugin).WithArguments("status").Should(fw.ExitWith(0, "Healthy", "has 4 of its 10 partitions", "3 of 3 active", "4 in 1 topic"))
			Expect(team.Plugin(ctx, "status -o json")).NotTo(ContainSubstring(other))
			Expect(team.Plugin(ctx, "partition "+team.Prefix+"orders/1")).To(fw.ExitWith(0, "are accepted"))
			Eventually(ctx, func() []partition.Replica {
				return fw.PluginJSON[partition.Report](ctx, team, "partition "+team.Prefix+"orders-1").Replicas
			}).Should(And(HaveLen(3), HaveEach(HaveField("View.LogEndOffset", BeNumerically(">", 0)))))
			Expect(team.Plugin(ctx, "partition "+other+".orders/1")).To(fw.ExitWith(1, "that your User may Describe"))
		}
	})

	It("plan Topics as the administrator's does", func(ctx SpecContext) {
		for _, tenant := range []*fw.Team{shop, bank} {
			thinner := orders(tenant, 4, "1h")
			thinner.Spec.ReplicationFactor = new(int32(2))
			for _, change := range []struct {
				topic *hwv1alpha1.Topic
				want  OmegaMatcher
			}{
				{orders(tenant, 4, "1h"), fw.ExitWith(0, "nothing to do")},
				{orders(tenant, 6, "1m"), fw.ExitWith(0, "AddPartitions", "AlterConfigs", "RecordsDeleted")},
				{thinner, fw.ExitWith(0, "Reassign", "DurabilityLowered")},
				{tenant.NewTopic(tenant.Prefix+"carts", 6), fw.ExitWith(0, "CreateTopic")},
				{tenant.NewTopic(tenant.Prefix+"carts", 50), fw.ExitWith(4, "OutsideGrant", "adds 50")},
				{tenant.NewTopic("other.carts", 1), fw.ExitWith(4, "OutsideGrant", "lacks")},
			} {
				Expect(planOf(ctx, tenant, "", change.topic)).To(change.want)
				if tenant == shop {
					Expect(planOf(ctx, c.Admin, "", change.topic)).To(change.want)
				}
			}
		}
	})

	It("plan Users against the grant", func(ctx SpecContext) {
		Expect(planOf(ctx, shop, "", shop.NewUser("shop.job"))).To(fw.ExitWith(0))
		Expect(planOf(ctx, c.Admin, "--user shop.app", shop.NewUser("shop.job"))).To(fw.ExitWith(2, "only for a tenant"))
		prying := shop.NewUser("shop.job")
		prying.Spec.ACLs[0].Resource.Name = "bank."
		Expect(planOf(ctx, shop, "", prying)).To(fw.ExitWith(4, "OutsideGrant"))
		Expect(planOf(ctx, shop, "", shop.NewUser("shop.a"), shop.NewUser("shop.b"), shop.NewUser("shop.c"), shop.NewUser("shop.d"))).
			To(fw.ExitWith(4, "shop.d: OutsideGrant"))
	})

	It("plan group configs as the administrator's does", func(ctx SpecContext) {
		for _, change := range []struct {
			name  string
			value hwv1alpha1.ConfigValue
			want  OmegaMatcher
		}{
			{"share.delivery.count.limit", "8", fw.ExitWith(0, "AlterConfigs", "group shop.jobs")},
			{"share.delivery.count.limit", "99", fw.ExitWith(4, "InvalidSpec")},
			{"errors.deadletterqueue.topic.name", "shop.dlq.jobs", fw.ExitWith(0, "AlterConfigs")},
			{"errors.deadletterqueue.topic.name", "shop.jobs", fw.ExitWith(4, "InvalidSpec")},
		} {
			worker := shop.NewUser("shop.job")
			worker.Spec.Groups = []hwv1alpha1.UserGroup{{Name: "shop.jobs", Config: map[string]hwv1alpha1.ConfigValue{change.name: change.value}}}
			Expect(planOf(ctx, shop, "", worker)).To(change.want)
			Expect(planOf(ctx, c.Admin, "", worker)).To(change.want)
		}
	})

	It("do not pass what the User may not see", func(ctx SpecContext) {
		narrow := shop.NewUser("shop.narrow")
		narrow.Spec.ACLs[0].Resource.Name = "shop.carts"
		shop.Create(ctx, narrow)
		const as = "--user shop.narrow"
		Eventually(ctx, shop.Plugin).WithArguments("status " + as).Should(fw.ExitWith(4, "Unknown", "has 4 of its 10 partitions", "may not see"))
		Expect(planOf(ctx, shop, as, orders(shop, 5, "1h"))).To(fw.ExitWith(4, "not checked", "NotChecked"))
		Expect(planOf(ctx, shop, as, shop.NewTopic("shop.carts", 7))).To(fw.ExitWith(4, "OutsideGrant"))
		Expect(planOf(ctx, shop, as, shop.NewTopic("shop.carts", 6))).To(And(fw.ExitWith(4, "CreateTopic", "it may exist"), Not(ContainSubstring("OutsideGrant"))))
		Expect(planOf(ctx, shop, "", shop.NewTopic("shop.carts", 6))).To(fw.ExitWith(4, "NotChecked"))
	})

	It("explain a replica that is out of sync", func(ctx SpecContext) {
		follower := fw.Without([]int32{0, 1, 2}, fw.PluginJSON[partition.Report](ctx, bank, "partition bank.orders/1").Leader)[0]
		Expect(c.Local.Isolate(c.ReplicaSet(ctx), follower)).To(Succeed())
		Eventually(ctx, func() status.Report { return fw.PluginJSON[status.Report](ctx, bank, "status") }).
			Should(And(HaveField("Health", status.Degraded), HaveField("Counts.UnderReplicated", BeEquivalentTo(4))))
		Eventually(ctx, bank.Plugin).WithArguments("partition bank.orders/1").Should(fw.ExitWith(4, "UnderReplicated", "Fenced", "administrator"))
		Expect(c.Local.Heal(c.ReplicaSet(ctx), follower)).To(Succeed())
	})

	It("do not pass without the brokers", func(ctx SpecContext) {
		Expect(c.Admin.Script(ctx, "kubectl -n bank get secret bank.app -o jsonpath='{.data.client\\.properties}' | base64 -d | "+
			"sed 's/^bootstrap.servers=.*/bootstrap.servers=logs-bootstrap.default.svc:1/' > "+c.Local.Dir()+"/closed.properties")).To(fw.ExitWith(0))
		closed := "--command-config " + c.Local.Dir() + "/closed.properties"
		Expect(bank.Plugin(ctx, "status "+closed)).To(And(fw.ExitWith(4, "Not checked"), Not(ContainSubstring("Healthy"))))
		Expect(planOf(ctx, bank, closed, bank.NewTopic("bank.carts", 50))).To(And(fw.ExitWith(4, "NotChecked"), Not(ContainSubstring("nothing to do"))))
	})

	It("do not pass without a quorum", func(ctx SpecContext) {
		Eventually(ctx, bank.Plugin).WithArguments("status").Should(fw.ExitWith(0, "Healthy"))
		rs := c.ReplicaSet(ctx)
		for id := range int32(2) {
			Expect(c.Local.Isolate(rs, id)).To(Succeed())
		}
		const cause = "no broker reaches a leader"
		Eventually(ctx, bank.Plugin).WithArguments("status").Should(fw.ExitWith(4, "Not checked", cause))
		Eventually(ctx, bank.Plugin).WithArguments("partition bank.orders/1").Should(fw.ExitWith(1, cause))
		Expect(planOf(ctx, bank, "", bank.NewTopic("bank.carts", 1))).To(fw.ExitWith(4, "NotChecked"))
		for id := range int32(2) {
			Expect(c.Local.Heal(rs, id)).To(Succeed())
		}
		Eventually(ctx, bank.Plugin).WithArguments("status").Should(fw.ExitWith(0, "Healthy"))
	})
})
