package controllers_test

import (
	"encoding/json"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// applyYAML applies an object of the operator's API group as a field manager. A status goes to its subresource.
func (f *fixture) applyYAML(ctx SpecContext, manager, kind, name, fields string) {
	GinkgoHelper()
	u := &unstructured.Unstructured{}
	Expect(yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %s}, %s}",
		hwv1alpha1.GroupVersion, kind, name, f.namespace, fields), u)).To(Succeed())
	if _, isStatus := u.Object["status"]; isStatus {
		Expect(api.Status().Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(manager))).To(Succeed())
		return
	}
	Expect(api.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(manager))).To(Succeed())
}

const foreignCondition = "status: {conditions: [{type: example.com/Audited, status: 'True', reason: Done, message: '', lastTransitionTime: '2026-01-31T12:00:00Z'}]}"

var _ = Describe("Other writers", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })

	DescribeTable("cause a repair but no restart when they edit a pod", func(ctx SpecContext, edit func(*corev1.Pod)) {
		f.start(ctx, nil)
		replaced, pod := f.replacedSince(ctx), f.pods(ctx)["logs-1"]
		want := pod.DeepCopy()
		change(ctx, &pod, edit)
		Eventually(func() corev1.Pod { return f.pods(ctx)["logs-1"] }).Should(And(
			HaveField("Labels", want.Labels), HaveField("OwnerReferences", want.OwnerReferences)))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
	},
		Entry("by removing the label that the cache selects", func(p *corev1.Pod) { delete(p.Labels, "app.kubernetes.io/managed-by") }),
		Entry("by removing all labels", func(p *corev1.Pod) { p.Labels = nil }),
		Entry("by labelling it as another node", func(p *corev1.Pod) { p.Labels[specs.LabelNodeID] = "2" }),
		Entry("by removing its owner", func(p *corev1.Pod) { p.OwnerReferences = nil }),
	)

	It("permit no further eviction with a pod that has a node's labels", func(ctx SpecContext) {
		f.start(ctx, nil)
		foreign := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "web", Labels: f.pods(ctx)["logs-0"].Labels},
			Spec:       f.pods(ctx)["logs-0"].Spec,
		}
		Expect(api.Create(ctx, foreign)).To(Succeed())
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "pods web are not nodes")
		Eventually(minAvailable(ctx, f)).Should(Equal(6))

		f.edit(ctx, brokersOnly)
		f.awaitNewPod(ctx, 0)
		Expect(minAvailable(ctx, f)()).To(Equal(7))

		Expect(api.Delete(ctx, foreign, client.Preconditions{ResourceVersion: &foreign.ResourceVersion})).To(Succeed())
		f.finishRoll(ctx)
		Eventually(minAvailable(ctx, f)).Should(Equal(5))
	})

	It("remain the only managers of the spec", func(ctx SpecContext) {
		f.applyYAML(ctx, "user", kindSet, "logs", "spec: {replicas: 3, quorum: {voters: 3}, storage: {size: 1Gi, retention: Delete}}")
		f.applyYAML(ctx, "user", kindPartition, "orders", "spec: {replicaSetRef: {name: logs}, replicationFactor: 3}")
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(f.getSet(ctx))))
		f.ready(ctx)
		f.register(ctx, f.getSet(ctx))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)

		for _, object := range []client.Object{f.getSet(ctx), f.getPartition(ctx, "orders")} {
			Expect(object.GetFinalizers()).To(HaveLen(1), "the operator has patched the object")
			Expect(object.GetGeneration()).To(BeEquivalentTo(1))
			for _, entry := range object.GetManagedFields() {
				var fields map[string]any
				Expect(json.Unmarshal(entry.FieldsV1.GetRawBytes(), &fields)).To(Succeed())
				if entry.Manager != "user" {
					Expect(fields).NotTo(HaveKey("f:spec"), entry.Manager)
				}
			}
		}
	})

	It("keep the conditions that they add", func(ctx SpecContext) {
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", nil))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		f.applyYAML(ctx, "auditor", kindSet, "logs", foreignCondition)
		f.applyYAML(ctx, "auditor", kindPartition, "orders", foreignCondition)

		f.cluster.Fence(2, true)
		f.cluster.ISR("orders", 0, 0, 0, 1)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReplicasAvailable, metav1.ConditionFalse, hwv1alpha1.ReasonNodesFenced)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonNodeFenced)
		Expect(meta.FindStatusCondition(f.getSet(ctx).Status.Conditions, "example.com/Audited")).NotTo(BeNil())
		Expect(meta.FindStatusCondition(f.getPartition(ctx, "orders").Status.Conditions, "example.com/Audited")).NotTo(BeNil())
		for _, entry := range f.getPartition(ctx, "orders").ManagedFields {
			Expect(string(entry.FieldsV1.GetRawBytes())).NotTo(ContainSubstring("f:lastTransitionTime"), "a condition is one field")
		}
	})
})

var _ = Describe("Conditions of other writers", func() {
	It("cause no status writes", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", nil))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		f.applyYAML(ctx, "auditor", kindSet, "logs", foreignCondition)
		f.applyYAML(ctx, "auditor", kindPartition, "orders", foreignCondition)
		f.silent(ctx, func() {
			f.cluster.Commit(&metadata.NoOpRecord{})
			f.cluster.Follow(1000, 1)
		})
	})
})
