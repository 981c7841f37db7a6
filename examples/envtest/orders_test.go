// Package orders shows how an application tests its Kafka client against Highwater.
package orders

import (
	"context"
	"testing"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
)

func startHighwater(t *testing.T) *highwatertest.Cluster {
	g := NewWithT(t)
	log.SetLogger(logr.Discard())

	// Add your own CRDs and webhooks here.
	env := &envtest.Environment{ControlPlaneStartTimeout: 2 * time.Minute, ControlPlaneStopTimeout: 2 * time.Minute}
	env.ControlPlane.GetAPIServer().Configure().Set("enable-admission-plugins", "OwnerReferencesPermissionEnforcement") // As on OpenShift.
	_, err := env.Start()
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { g.Expect(env.Stop()).To(Succeed()) })

	cluster, err := highwatertest.Start(t.Context(), env, highwatertest.Options{})
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(cluster.Stop)
	return cluster
}

func TestOrdersSurviveBrokerFailures(t *testing.T) {
	g := NewWithT(t)
	g.SetDefaultEventuallyPollingInterval(100 * time.Millisecond)
	cluster := startHighwater(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()

	logs := highwatertest.NewReplicaSet("default", "logs", 3)
	orders := highwatertest.NewPartition(logs, "orders", 3)
	orders.Spec.MinInSyncReplicas = new(int32(2))
	g.Expect(cluster.CreateReplicaSet(ctx, logs)).To(Succeed())
	g.Expect(cluster.CreatePartition(ctx, orders)).To(Succeed())

	seeds, err := cluster.Bootstrap(ctx, logs)
	g.Expect(err).NotTo(HaveOccurred())
	kafka, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.DefaultProduceTopic("orders"))
	g.Expect(err).NotTo(HaveOccurred())
	defer kafka.Close()
	produce := func(value string) error { return kafka.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr() }
	g.Expect(produce("created")).To(Succeed())

	t.Log("isolating a follower")
	follower := (*orders.Status.Leader + 1) % 3
	g.Expect(cluster.Isolate(logs, follower)).To(Succeed())
	g.Eventually(ctx, cluster.Object(orders)).Should(highwatertest.HaveCondition(hwv1alpha1.PartitionInSync, metav1.ConditionFalse))
	g.Expect(orders.Status.ISR).NotTo(ContainElement(follower))
	g.Expect(produce("paid")).To(Succeed())
	g.Expect(cluster.Heal(logs, follower)).To(Succeed())
	g.Eventually(ctx, cluster.Object(orders)).Should(highwatertest.HaveCondition(hwv1alpha1.PartitionInSync, metav1.ConditionTrue))

	t.Log("killing the leader")
	epoch := *orders.Status.LeaderEpoch
	g.Expect(cluster.Kill(logs, *orders.Status.Leader)).To(Succeed())
	g.Eventually(ctx, cluster.Object(orders)).Should(HaveField("Status.LeaderEpoch", HaveValue(BeNumerically(">", epoch))))
	g.Expect(produce("shipped")).To(Succeed())

	consumer, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ConsumeTopics("orders"))
	g.Expect(err).NotTo(HaveOccurred())
	defer consumer.Close()
	var values []string
	for len(values) < 3 {
		fetches := consumer.PollFetches(ctx)
		g.Expect(fetches.Err()).To(Succeed())
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	g.Expect(values).To(Equal([]string{"created", "paid", "shipped"}))
}
