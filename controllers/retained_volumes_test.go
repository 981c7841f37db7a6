package controllers_test

import (
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/testkit/checkout"
)

var _ = Describe("The deletion of a namespace", func() {
	It("is rejected while it would delete retained volumes", func(ctx SpecContext) {
		f := newFixture(ctx)
		text, err := os.ReadFile(filepath.Join(checkout.Root(), "config", "prerequisites", "retained_volumes.yaml"))
		Expect(err).NotTo(HaveOccurred())
		other := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace + "-other"}}
		Expect(api.Create(ctx, other)).To(Succeed())
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			object := &unstructured.Unstructured{}
			Expect(yaml.Unmarshal([]byte(document), &object.Object)).To(Succeed())
			if object.GetKind() == "ValidatingAdmissionPolicyBinding" { // Other specs delete their namespaces.
				own := map[string]any{"key": corev1.LabelMetadataName, "operator": "In", "values": []any{f.namespace, other.Name}}
				Expect(unstructured.SetNestedSlice(object.Object, []any{own}, "spec", "matchResources", "namespaceSelector", "matchExpressions")).To(Succeed())
			}
			Expect(api.Create(ctx, object)).To(Succeed())
			DeferCleanup(api.Delete, object)
		}
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}}
		deletion := func() error { return api.Delete(ctx, namespace.DeepCopy(), client.DryRunAll) }
		rejected := MatchError(ContainSubstring("kubectl annotate namespace " + f.namespace + " " + specs.AnnotationDeleteVolumes + "=true"))
		retain := func(retention hwv1alpha1.VolumeRetention) {
			change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Storage.Retention = &retention })
		}

		f.start(ctx, nil)
		Eventually(deletion).Should(rejected)
		Expect(api.Delete(ctx, other)).To(Succeed(), "another namespace")

		retain(hwv1alpha1.VolumesDelete)
		Eventually(deletion).Should(Succeed())
		retain(hwv1alpha1.VolumesRetain)
		Eventually(deletion).Should(rejected)

		By("deleting the ReplicaSet, which leaves its PVCs")
		rs := f.getSet(ctx)
		Expect(api.Delete(ctx, rs)).To(Succeed())
		Eventually(api.Get).WithArguments(ctx, client.ObjectKeyFromObject(rs), rs).ShouldNot(Succeed())
		Expect(deletion()).To(rejected)

		change(ctx, namespace, func(n *corev1.Namespace) { n.Annotations = map[string]string{specs.AnnotationDeleteVolumes: "true"} })
		Eventually(deletion).Should(Succeed())
	})
})
