package controllers_test

import (
	"errors"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
)

// withFields merges YAML fields into the spec.
func withFields(fields string) func(*hwv1alpha1.ReplicaSet) {
	return func(rs *hwv1alpha1.ReplicaSet) {
		Expect(yaml.UnmarshalStrict([]byte("{"+fields+"}"), &rs.Spec)).To(Succeed())
	}
}

var _ = Describe("The pods of a ReplicaSet", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	limitRange := func(ctx SpecContext, item corev1.LimitRangeItem) {
		item.Type = corev1.LimitTypeContainer
		Expect(api.Create(ctx, &corev1.LimitRange{
			ObjectMeta: metav1.ObjectMeta{Name: "limits", Namespace: f.namespace},
			Spec:       corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{item}},
		})).To(Succeed())
	}

	It("have the settings of the spec, and meet the restricted profile", core, func(ctx SpecContext) {
		Expect(api.Create(ctx, &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "brokers"}, Value: 1000})).To(Succeed())
		f.start(ctx, withFields(`resources: {limits: {memory: 1Gi}}, quorum: {resources: {requests: {cpu: 10m}}}, pods: {
			imagePullSecrets: [{name: registry}], imagePullPolicy: Always, priorityClassName: brokers, serviceAccountName: kafka,
			securityContext: {runAsUser: 1000}, env: [{name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}],
			affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: Exists}]}]}}}}`))
		pods := f.pods(ctx)
		Expect(pods).To(HaveEach(HaveField("Spec", And(
			HaveField("ImagePullSecrets", ConsistOf(corev1.LocalObjectReference{Name: "registry"})),
			HaveField("Priority", HaveValue(BeEquivalentTo(1000))),
			HaveField("ServiceAccountName", "kafka"),
			HaveField("AutomountServiceAccountToken", HaveValue(BeFalse())),
			HaveField("SecurityContext.RunAsUser", HaveValue(BeEquivalentTo(1000))),
			HaveField("SecurityContext.FSGroup", HaveValue(BeEquivalentTo(65532))),
			HaveField("Affinity.NodeAffinity", Not(BeNil())),
			HaveField("Containers", ConsistOf(And(HaveField("ImagePullPolicy", corev1.PullAlways), HaveField("Env", ContainElement(HaveField("Name", "HOST")))))),
		))))
		for name, want := range map[string][]string{"logs-0": {"50m", "1Gi"}, "logs-1000": {"10m", "128Mi"}} {
			requests := pods[name].Spec.Containers[0].Resources.Requests
			Expect([]string{requests.Cpu().String(), requests.Memory().String()}).To(Equal(want), name)
		}
	})

	It("are up to date after admission has changed them", func(ctx SpecContext) {
		limitRange(ctx, corev1.LimitRangeItem{Default: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("2Gi")}})
		f.start(ctx, nil) // It waits for the reason Settled.
		Expect(f.pods(ctx)["logs-0"].Spec.Containers[0].Resources.Limits).To(HaveKey(corev1.ResourceMemory))
	})

	DescribeTable("take a LimitRange's defaults if it rejects the operator's", func(ctx SpecContext, item corev1.LimitRangeItem, cpu string) {
		limitRange(ctx, item)
		f.start(ctx, nil)
		Expect(f.pods(ctx)["logs-0"].Spec.Containers[0].Resources.Requests).To(HaveKeyWithValue(corev1.ResourceCPU, resource.MustParse(cpu)))
	},
		Entry("by its minimum", corev1.LimitRangeItem{Min: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("200m")}}, "200m"),
		Entry("by its default limit", corev1.LimitRangeItem{Default: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("20m")}}, "20m"),
	)

	It("meet the restricted profile without fixed IDs", func(ctx SpecContext) {
		rs := f.set(func(rs *hwv1alpha1.ReplicaSet) { rs.UID = "probe" })
		pod, err := specs.Defaults{Image: operatorImage, PlatformAssignsIDs: true}.Pod(omission.InForce(rs), specs.Nodes(omission.InForce(rs))[0], specs.Identity{})
		Expect(err).NotTo(HaveOccurred())
		Expect(api.Create(ctx, pod, client.DryRunAll)).To(Succeed())
	})

	DescribeTable("are rejected at a path that maps to the spec", func(ctx SpecContext, fields, want string) {
		rs := f.set(withFields(fields))
		rs.UID = "probe"
		node := specs.Nodes(omission.InForce(rs))[0]
		pod, err := specs.Pod(omission.InForce(rs), node, specs.Identity{}, operatorImage)
		Expect(err).NotTo(HaveOccurred())
		var rejection *apierrors.StatusError
		Expect(errors.As(api.Create(ctx, pod, client.DryRunAll), &rejection)).To(BeTrue())
		Expect(specs.SpecField(omission.InForce(rs), node, rejection.ErrStatus.Details.Causes[0].Field)).To(HavePrefix(want))
	},
		Entry(nil, "resources: {requests: {cpu: 2}, limits: {cpu: 1}}", "spec.resources.requests"),
		Entry(nil, "pods: {labels: {'a b': c}}", "spec.pods.labels"),
		Entry(nil, "pods: {nodeSelector: {'a b': c}}", "spec.pods.nodeSelector"),
		Entry(nil, "pods: {tolerations: [{key: a, effect: NoSchedule, tolerationSeconds: 1}]}", "spec.pods.tolerations[0].effect"),
		Entry(nil, "pods: {env: [{name: A, valueFrom: {fieldRef: {fieldPath: spec.typo}}}]}", "spec.pods.env[0].valueFrom.fieldRef.fieldPath"),
		Entry(nil, "pods: {affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: {topologyKey: 'a b'}}]}}}",
			"spec.pods.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0]"),
	)
})
