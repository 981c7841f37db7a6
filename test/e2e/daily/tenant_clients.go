package daily

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("The plugin's Kafka clients in a tenant's namespace", Ordered, Label("daily", "daily-tenant", "daily-tenant-clients"), fw.NeedsLocal, func() {
	c := fw.NewTenancy()
	shop, bank := c.Shop, c.Bank
	succeeds := func(ctx context.Context, team *fw.Team, arguments string, parts ...string) {
		GinkgoHelper()
		Eventually(ctx, team.Plugin).WithArguments(arguments).Should(fw.ExitWith(0, parts...))
	}

	It("need no permission in the ReplicaSet's namespace", func(ctx SpecContext) {
		Expect(shop.Script(ctx, "kubectl get hwrs -n "+c.Namespace)).To(fw.ExitWith(1, "Forbidden"))
		for _, team := range []*fw.Team{shop, bank} {
			topic := team.Prefix + "orders"
			team.Create(ctx, team.NewTopic(topic, 2))
			succeeds(ctx, team, "produce "+topic+" <<< first", "Using User "+team.Prefix+"app")
			succeeds(ctx, team, "consume "+topic, "first\n")
			succeeds(ctx, team, "consume "+topic+" --group "+team.Prefix+"billing")
		}
		for _, report := range [][2]string{
			{"groups", "shop.billing"}, {"queues", ""}, {"top topic", ""},
			{"clients --closed --topic shop.orders", "User:shop.app"}, {"access user shop.app", "shop."},
		} {
			succeeds(ctx, shop, report[0], report[1])
			Expect(shop.Plugin(ctx, report[0])).NotTo(ContainSubstring("bank."))
		}
		succeeds(ctx, shop, "__complete groups ''", "shop.billing")
	})

	It("reach nothing of another tenant", func(ctx SpecContext) {
		Expect(shop.Plugin(ctx, "consume bank.orders")).To(fw.ExitWith(1, "is not allowed to Read"))
		Expect(shop.Plugin(ctx, "produce bank.orders <<< forged")).To(fw.ExitWith(1, "is not allowed to Write"))
		Expect(shop.Plugin(ctx, "groups bank.billing")).To(fw.ExitWith(1, "is not allowed to Describe"))
		Expect(shop.Plugin(ctx, "consume bank.orders --user bank/bank.app")).To(fw.ExitWith(1, "forbidden"))
	})

	It("reject the administrator's commands", func(ctx SpecContext) {
		for _, command := range []string{"audit", "restart", "backup list", "plan --lose logs-0", "transactions hanging"} {
			Expect(bank.Plugin(ctx, command)).To(fw.ExitWith(1, "namespace bank is a tenant of ReplicaSet default/logs"))
		}
	})

	It("have a relay that the restricted Pod Security Standard admits", func(ctx SpecContext) {
		var user hwv1alpha1.User
		Expect(c.Client.Get(ctx, shop.Key("shop.app"), &user)).To(Succeed())
		Expect(user.Status.RelayImage).NotTo(BeEmpty())
		job := specs.RelayJob(omission.InForce(c.ReplicaSet(ctx)), &user)
		pod := &corev1.Pod{ObjectMeta: *job.ObjectMeta.DeepCopy(), Spec: *job.Spec.Template.Spec.DeepCopy()}
		Expect(c.Client.Create(ctx, job, client.DryRunAll)).To(Succeed())
		Expect(c.Client.Create(ctx, pod, client.DryRunAll)).To(Succeed())
	})

	It("let the caller choose among several Users", func(ctx SpecContext) {
		shop.Create(ctx, shop.NewUser("shop.job"))
		Expect(shop.Plugin(ctx, "consume shop.orders")).To(fw.ExitWith(2, "(shop.app, shop.job); choose one with --user"))
		succeeds(ctx, shop, "consume shop.orders --user shop.job", "first\n")
	})
})
