package replication

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// reportsBlockedQueue is a spec for a cluster without spec.queues.
func reportsBlockedQueue(ctx context.Context, c *fw.Cluster) {
	const source, letters, group = "jobs", "dlq.jobs", "workers"
	Eventually(ctx, c.ReplicaSet).Should(HaveField("Status.Queues.Enabled", true))
	jobs := highwatertest.NewTopic(c.ReplicaSet(ctx), source, 1, 3)
	Expect(c.Client.Create(ctx, jobs)).To(Succeed())
	Eventually(ctx, c.Local.Object(jobs)).Should(fw.HaveTrue(hwv1alpha1.TopicReady))

	client := newClient(c, kgo.DefaultProduceTopic(source))
	Expect(workload.ConfigureGroup(ctx, client, group, "share.auto.offset.reset=earliest",
		"errors.deadletterqueue.topic.name="+letters, "errors.deadletterqueue.copy.record.enable=true")).To(Succeed())
	Expect(client.ProduceSync(ctx, kgo.StringRecord("good"), kgo.StringRecord("poison")).FirstErr()).To(Succeed())

	By("rejecting a record while its dead-letter topic is missing")
	consumer := newClient(c, kgo.ShareGroup(group), kgo.ConsumeTopics(source))
	var records []*kgo.Record
	for len(records) < 2 {
		fetches := consumer.PollFetches(ctx)
		Expect(fetches.Err()).To(Succeed())
		records = append(records, fetches.Records()...)
	}
	records[1].Ack(kgo.AckReject)
	Expect(consumer.FlushAcks(ctx)).To(Succeed())
	Eventually(ctx, c.Local.Object(jobs)).Within(fw.Seconds(90)).ProbeEvery(time.Second).Should(And(
		fw.HaveTrue(hwv1alpha1.TopicQueueBlocked).WithReason(hwv1alpha1.ReasonDeadLetterFailing),
		fw.HaveTrue(hwv1alpha1.TopicReady),
		HaveField("Status.Conditions", ContainElement(HaveField("Message", HavePrefix(
			`group "workers" is blocked in partition 0 at offset 1: the dead-letter topic dlq.jobs does not exist`))))))

	By("creating the dead-letter topic")
	dlq := highwatertest.NewTopic(c.ReplicaSet(ctx), letters, 1, 3)
	dlq.Spec.Config = map[string]hwv1alpha1.ConfigValue{topicconfig.DeadLetterQueueEnable: "true"}
	Expect(c.Client.Create(ctx, dlq)).To(Succeed())
	Eventually(ctx, c.Local.Object(jobs)).Should(fw.HaveFalse(hwv1alpha1.TopicQueueBlocked))
	Expect(newClient(c, kgo.ConsumeTopics(letters)).PollFetches(ctx).Records()).
		To(ConsistOf(HaveField("Value", BeEquivalentTo("poison"))))
	Eventually(ctx, c.Events).WithArguments(hwv1alpha1.EventQueueBlocked, hwv1alpha1.EventQueueUnblocked).
		Should(HaveLen(2))
}
