package security

import (
	"context"
	"maps"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("A User's groups", Ordered, label, Label("daily", "daily-group-configs"), fw.NeedsLocal, func() {
	const queue, jobs, deadLetters, lock = "shop.workers", "shop.jobs", "shop.dlq.jobs", "share.record.lock.duration.ms"
	type config = map[string]hwv1alpha1.ConfigValue
	c := newTeams()
	var worker *hwv1alpha1.User
	specified := config{
		"share.auto.offset.reset": "earliest", brokerconfig.DeadLetterTopic: deadLetters, "errors.deadletterqueue.copy.record.enable": "true",
	}
	admin := func(ctx context.Context, options ...kgo.Opt) *kgo.Client {
		return loginFrom(ctx, c.Cluster, fw.ReplicaSetName+"-admin").client(ctx, options...)
	}
	configsOf := func(ctx context.Context, group string) (config, error) {
		request := kmsg.NewPtrDescribeConfigsRequest()
		request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}}
		response, err := admin(ctx).SeedBrokers()[0].Request(ctx, request)
		if err != nil {
			return nil, err
		}
		own := config{}
		for _, entry := range response.(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
			if entry.Source == kmsg.ConfigSourceGroupConfig {
				own[entry.Name] = hwv1alpha1.ConfigValue(*entry.Value)
			}
		}
		return own, nil
	}

	It("describe a tenant's queue with its start and its dead-letter topic", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		c.shop.create(ctx, c.shop.newTopic(jobs))
		failed := c.shop.newTopic(deadLetters)
		failed.Spec.Config = config{"errors.deadletterqueue.group.enable": "true"}
		c.shop.create(ctx, failed)
		worker = c.shop.newUser("shop.worker", hwv1alpha1.UserPassword, hwv1alpha1.OperationRead, hwv1alpha1.OperationWrite)
		worker.Spec.Groups = []hwv1alpha1.UserGroup{{Name: queue, Config: maps.Clone(specified)}}
		worker.Spec.Groups[0].Config[lock] = "20000"
		c.shop.create(ctx, worker)
		Expect(worker.Status.Groups).To(ConsistOf(queue))
		as := " -n " + c.Namespace + " --user shop/shop.worker"
		Eventually(ctx, loginFrom(ctx, c.shop.Cluster, worker.Name).connects).Should(Succeed())
		Expect(c.terminal.Script(ctx, "echo poison | kubectl highwater produce "+jobs+as+"\n"+
			"kubectl highwater consume "+jobs+as+" --queue "+queue+" --count 1 --ack reject")).To(fw.ExitWith(0, "poison"))
		Eventually(ctx, pollOnce).WithArguments(admin(ctx, kgo.ConsumeTopics(deadLetters))).Within(fw.Seconds(60)).Should(ConsistOf("poison"))
	})

	It("cannot be another tenant's, or write to another tenant's topic", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		for name, group := range map[string]hwv1alpha1.UserGroup{
			"billing.a": {Name: queue}, "billing.b": {Name: "billing.workers", Config: config{brokerconfig.DeadLetterTopic: deadLetters}},
		} {
			u := c.billing.newUser(name, hwv1alpha1.UserPassword, hwv1alpha1.OperationRead)
			u.Spec.Groups = []hwv1alpha1.UserGroup{group}
			Expect(c.Client.Create(ctx, u)).To(Succeed())
			c.billing.awaitRejection(ctx, u, hwv1alpha1.ReasonOutsideGrant)
		}
		Expect(configsOf(ctx, queue)).To(Equal(worker.Spec.Groups[0].Config))
		Expect(configsOf(ctx, "billing.workers")).To(BeEmpty())
	})

	It("keep their dead letters when the entry or the User is removed", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		c.shop.patch(ctx, worker, func() { worker.Spec.Groups = nil })
		c.shop.awaitRejection(ctx, worker, hwv1alpha1.ReasonOmissionHeld)
		Eventually(ctx, configsOf).WithArguments(queue).Should(Equal(specified))
		Expect(c.Client.Delete(ctx, worker)).To(Succeed())
		Eventually(ctx, func() error { return c.Client.Get(ctx, c.shop.Key(worker.Name), worker) }).Should(fw.BeNotFound())
		Expect(configsOf(ctx, queue)).To(Equal(specified))
	})

	It("follow an administrator's manifest, as planned, and not a client", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		run := func(command, value string) string {
			return c.terminal.Script(ctx, "kubectl "+command+" -n "+c.Namespace+" -f - <<EOF\n"+
				"{apiVersion: replication.highwater.dev/v1alpha1, kind: User, metadata: {name: reports}, spec: {replicaSetRef: {name: logs}, "+
				"authentication: {type: Password}, groups: [{name: reports, config: {"+lock+": "+value+"}}]}}\nEOF")
		}
		Expect(run("highwater plan", "5")).To(And(ContainSubstring(hwv1alpha1.ReasonInvalidSpec), Not(fw.ExitWith(0))))
		Expect(run("highwater plan", "45000")).To(fw.ExitWith(0, "group reports", lock+": default -> 45000"))
		Expect(run("apply", "45000")).To(fw.ExitWith(0))
		Expect(c.Local.WaitFor(ctx, highwatertest.NewUser(c.shop.rs, "reports"), fw.HaveTrue(hwv1alpha1.UserReady))).To(Succeed())

		drift := kmsg.NewPtrIncrementalAlterConfigsRequest()
		drift.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "reports",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: lock, Value: new("15000")}},
		}}
		Expect(admin(ctx).SeedBrokers()[0].Request(ctx, drift)).To(HaveField("Resources", ConsistOf(HaveField("ErrorCode", BeZero()))))
		Eventually(ctx, configsOf).WithArguments("reports").Should(Equal(config{lock: "45000"}))
	})
})
