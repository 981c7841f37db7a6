package controllers_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var _ = Describe("Topic settings", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, nil)
	})

	// apply submits YAML as written, without converting it to the Go types.
	apply := func(ctx SpecContext, name, fields string) *unstructured.Unstructured {
		GinkgoHelper()
		u := &unstructured.Unstructured{}
		Expect(yaml.Unmarshal(fmt.Appendf(nil,
			"{apiVersion: %s, kind: Partition, metadata: {name: %s, namespace: %s}, spec: {replicaSetRef: {name: logs}, replicationFactor: 3, %s}}",
			hwv1alpha1.GroupVersion, name, f.namespace, fields), u)).To(Succeed())
		Expect(api.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner("user"))).To(Succeed())
		return u
	}
	inForce := func(ctx SpecContext, name string) map[string]string {
		GinkgoHelper()
		f.eventuallyPartition(ctx, name, hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted)
		return f.getPartition(ctx, name).Status.Config
	}
	rejection := func(ctx SpecContext, name string) string {
		GinkgoHelper()
		return f.eventuallyPartition(ctx, name, hwv1alpha1.PartitionAccepted, metav1.ConditionFalse, hwv1alpha1.ReasonInvalidSpec).Message
	}
	remove := func(ctx SpecContext, p client.Object) {
		GinkgoHelper()
		Expect(api.Delete(ctx, p)).To(Succeed())
		Eventually(func() error { return api.Get(ctx, client.ObjectKeyFromObject(p), p) }).Should(Satisfy(apierrors.IsNotFound))
	}

	It("come from public KafkaTopic configs as written", func(ctx SpecContext) {
		text, err := os.ReadFile("testdata/kafkatopic-configs.yaml")
		Expect(err).NotTo(HaveOccurred())
		var sources []struct {
			Source  string
			Configs []map[string]json.RawMessage
		}
		Expect(yaml.Unmarshal(text, &sources)).To(Succeed())
		accepted := 0
		for _, source := range sources {
			for _, config := range source.Configs {
				name, fields, want := fmt.Sprint("public-", accepted), "", map[string]string{}
				for key, value := range config {
					fields += fmt.Sprintf("%s: %s, ", key, value)
					want[key] = strings.Trim(string(value), `"`)
				}
				apply(ctx, name, "config: {"+fields+"}")
				Expect(inForce(ctx, name)).To(Equal(want), source.Source)
				accepted++
			}
		}
		Expect(accepted).To(Equal(26))
	})

	It("are applied without rewriting the spec", core, func(ctx SpecContext) {
		applied := apply(ctx, "t", "retention: {time: 7d, size: 0.5Gi}, config: {retention.ms: 604800000, unclean.leader.election.enable: true, cleanup.policy: [compact, delete]}")
		Expect(inForce(ctx, "t")).To(Equal(map[string]string{
			"retention.ms": "604800000", "retention.bytes": "536870912", "unclean.leader.election.enable": "true", "cleanup.policy": "compact,delete",
		}))
		stored := applied.DeepCopy()
		Expect(api.Get(ctx, client.ObjectKeyFromObject(stored), stored)).To(Succeed())
		Expect(stored.GetFinalizers()).To(HaveLen(1))
		Expect(stored.Object["spec"]).To(Equal(applied.Object["spec"]))
	})

	It("stay in force while an edit is invalid or not committed", func(ctx SpecContext) {
		apply(ctx, "t", "minInSyncReplicas: 2")
		before := inForce(ctx, "t")
		apply(ctx, "t", "minInSyncReplicas: 3, config: {min.insync.replicas: 1}")
		Expect(rejection(ctx, "t")).To(ContainSubstring("remove one of them"))
		Expect(f.events(ctx, kindPartition, "t", hwv1alpha1.EventSpecNotApplied)).To(ConsistOf(ContainSubstring("remove one of them")))
		apply(ctx, "t", "config: {x"+strings.Repeat("ä", 400)+": {ms: 1}}")
		Expect(rejection(ctx, "t")).To(And(ContainSubstring("unknown topic config"), HaveSuffix("ä...")))

		f.cluster.Refuse(errors.New("timeout"))
		apply(ctx, "t", "minInSyncReplicas: 3")
		f.eventuallyPartition(ctx, "t", hwv1alpha1.PartitionAccepted, metav1.ConditionUnknown, hwv1alpha1.ReasonPending)
		Expect(f.getPartition(ctx, "t").Status.Config).To(Equal(before))
		f.cluster.Refuse(nil)
		Expect(inForce(ctx, "t")).To(HaveKeyWithValue("min.insync.replicas", "3"))
	})

	It("keep the Retain of a Partition that was deleted first", func(ctx SpecContext) {
		first := apply(ctx, "t-0", "topic: t, deletionPolicy: Delete")
		apply(ctx, "t-1", "topic: t, index: 1")
		Eventually(func() *int32 { return f.getPartition(ctx, "t-0").Status.OwnedPartitions }).Should(HaveValue(BeEquivalentTo(2)))
		remove(ctx, apply(ctx, "t-1", "topic: t, index: 1, deletionPolicy: Retain"))
		remove(ctx, first)
		Expect(f.cluster.Calls()).NotTo(ContainElement(HavePrefix("delete")))
		Expect(f.events(ctx, kindPartition, "t-0", hwv1alpha1.EventTopicKept)).To(ConsistOf(ContainSubstring("deleted earlier")))
	})
})
