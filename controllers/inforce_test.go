package controllers_test

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const policyMessage = "denied by the platform team"

// deny installs an admission policy that rejects writes to the object probe, and returns a function that removes it.
func (f *fixture) deny(ctx context.Context, resource string, probe client.Object) (allow func()) {
	GinkgoHelper()
	return f.denyAs(ctx, metav1.StatusReasonInvalid, resource, probe)
}

// denyAs is deny with the reason of the response.
func (f *fixture) denyAs(ctx context.Context, reason metav1.StatusReason, resource string, probe client.Object) (allow func()) {
	GinkgoHelper()
	return f.denyUnless(ctx, fmt.Sprintf("object.metadata.name != %q", probe.GetName()), reason, resource, probe)
}

// denyUnless rejects the writes for which a CEL expression is false, as it must be for probe.
func (f *fixture) denyUnless(ctx context.Context, expression string, reason metav1.StatusReason, resource string, probe client.Object) (allow func()) {
	GinkgoHelper()
	name := metav1.ObjectMeta{Name: f.namespace}
	policy := &admissionv1.ValidatingAdmissionPolicy{ObjectMeta: name, Spec: admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &admissionv1.MatchResources{
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: f.namespace}},
			ResourceRules: []admissionv1.NamedRuleWithOperations{{RuleWithOperations: admissionv1.RuleWithOperations{
				Operations: []admissionv1.OperationType{admissionv1.Create, admissionv1.Update},
				Rule:       admissionv1.Rule{APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{resource}},
			}}},
		},
		Validations: []admissionv1.Validation{{Expression: expression, Message: policyMessage, Reason: &reason}},
	}}
	binding := &admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: name, Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
		PolicyName: policy.Name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
	}}
	Expect(api.Create(ctx, policy)).To(Succeed())
	Expect(api.Create(ctx, binding)).To(Succeed())
	Eventually(func() error {
		return api.Create(ctx, probe.DeepCopyObject().(client.Object), client.DryRunAll)
	}).Should(MatchError(ContainSubstring(policyMessage)))
	return func() { Expect(api.Delete(ctx, binding)).To(Succeed()) }
}

// reportDefaults has brokers report the settings that they started with.
func (f *fixture) reportDefaults(flush hwv1alpha1.FlushPolicy, lag time.Duration, ids ...ident.NodeID) {
	for _, id := range ids {
		f.cluster.EditReport(id, func(r *nodeapi.Report) {
			r.Defaults = nodeapi.Defaults{Flush: string(flush), ReplicaLagTimeMaxMillis: lag.Milliseconds()}
		})
		f.cluster.Tell(id)
	}
}

var _ = Describe("The status of a ReplicaSet", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	child := func(resource string) client.Object {
		rs, node := f.set(func(rs *hwv1alpha1.ReplicaSet) { rs.UID = "probe" }), specs.Node{Role: hwv1alpha1.RoleData}
		pod, err := specs.Pod(omission.InForce(rs), node, specs.Identity{}, operatorImage)
		Expect(err).NotTo(HaveOccurred())
		config, err := specs.ConfigMap(omission.InForce(rs), ident.UUID{}, nil)
		Expect(err).NotTo(HaveOccurred())
		return map[string]client.Object{
			"pods": pod, "configmaps": config, "services": specs.BootstrapService(omission.InForce(rs)), "poddisruptionbudgets": specs.Budget(omission.InForce(rs), 6, false),
			"persistentvolumeclaims": specs.Claim(omission.InForce(rs), node, ident.UUID{}, ident.UUID{}, 0),
		}[resource]
	}

	DescribeTable("quotes a rejected creation, which does not block other children",
		func(ctx SpecContext, resource string, pods int, readyReason string) {
			f.deny(ctx, resource, child(resource))
			Expect(api.Create(ctx, f.set(nil))).To(Succeed())
			quote := And(ContainSubstring(child(resource).GetName()), ContainSubstring(policyMessage))
			Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonResourceRejected).Message).To(quote)
			f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, readyReason)
			f.settle(ctx)
			Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventResourceRejected)).To(ConsistOf(quote))
			Expect(f.pods(ctx)).To(HaveLen(pods))
		},
		Entry(nil, "pods", 5, hwv1alpha1.ReasonResourceRejected),
		Entry(nil, "persistentvolumeclaims", 5, hwv1alpha1.ReasonResourceRejected),
		Entry(nil, "services", 6, hwv1alpha1.ReasonResourceRejected),
		Entry(nil, "configmaps", 0, hwv1alpha1.ReasonResourceRejected),
		Entry(nil, "poddisruptionbudgets", 6, hwv1alpha1.ReasonStarting),
	)

	It("follows the cluster while an update is rejected, and recovers by itself", func(ctx SpecContext) {
		rs := f.start(ctx, nil)
		allow := f.deny(ctx, "configmaps", child("configmaps"))
		change(ctx, rs, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Defaults = &hwv1alpha1.Defaults{Flush: ptr(hwv1alpha1.FlushAlways)}
		})
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonResourceRejected)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
		f.removePod(ctx, "logs-1")
		f.cluster.Fence(1, true)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReplicasAvailable, metav1.ConditionFalse, hwv1alpha1.ReasonNodesFenced)
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventNodeStopping)).To(BeEmpty(), "a restarted node would read the old configuration")
		allow()
		f.finishRoll(ctx)
	})

	It("and of its Partitions shows the defaults that brokers run with", func(ctx SpecContext) {
		rs := f.start(ctx, nil)
		flush := func() hwv1alpha1.FlushPolicy { return f.getPartition(ctx, "orders").Status.Flush }
		outdated := func() string {
			return f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonPodsOutdated).Message
		}
		change(ctx, rs, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Defaults = &hwv1alpha1.Defaults{Flush: ptr(hwv1alpha1.FlushAlways), ReplicaLagTimeMax: ptr(hwv1alpha1.Duration("60s"))}
		})
		f.finishRoll(ctx)
		f.reportDefaults(hwv1alpha1.FlushAlways, time.Minute, 0, 1)
		f.reportDefaults(hwv1alpha1.FlushPageCache, 30*time.Second, 2)
		Eventually(outdated).Should(And(ContainSubstring("nodes 2 run an older value of spec.defaults.flush"), ContainSubstring("replicaLagTimeMax")))
		Expect(api.Create(ctx, f.partition("orders", nil))).To(Succeed())
		Eventually(flush).Should(Equal(hwv1alpha1.FlushPageCache))

		f.reportDefaults(hwv1alpha1.FlushAlways, time.Minute, 2)
		Eventually(flush).Should(Equal(hwv1alpha1.FlushAlways))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)

		change(ctx, rs, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Defaults, rs.Spec.Paused = &hwv1alpha1.Defaults{Flush: new(hwv1alpha1.FlushPageCache)}, true
		})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollPaused, "nodes 0, 1, 2;")
		f.restartOperatorSilently(ctx)
		Expect(flush()).To(Equal(hwv1alpha1.FlushAlways))
	})

	It("settles on the defaults when optional fields are removed", func(ctx SpecContext) {
		rs := f.start(ctx, nil)
		original, config := *rs.Spec.DeepCopy(), &corev1.ConfigMap{}
		nodeYAML := func() string {
			Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, config)).To(Succeed())
			return config.Data["node.yaml"]
		}
		defaults := nodeYAML()
		change(ctx, rs, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Defaults = &hwv1alpha1.Defaults{MinInSyncReplicas: ptr(int32(2)), SlowLeaderDetection: ptr(hwv1alpha1.SlowLeaderDetectionDisabled)}
			rs.Spec.Quorum.Snapshots = &hwv1alpha1.SnapshotsSpec{MaxInterval: ptr(hwv1alpha1.Duration("1m"))}
			rs.Spec.Adopt = &hwv1alpha1.AdoptSpec{ClusterID: specs.ClusterID("other").String()}
		})
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonSpecNotApplied)
		Expect(nodeYAML()).NotTo(Equal(defaults))
		change(ctx, rs, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec = original })
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		Eventually(nodeYAML).Should(Equal(defaults))
	})
})
