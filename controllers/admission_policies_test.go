package controllers_test

import (
	"context"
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

// installPolicies limits the admission policies in a file to some namespaces, and returns their objects.
func installPolicies(ctx context.Context, file string, namespaces ...any) (objects []*unstructured.Unstructured) {
	GinkgoHelper()
	text, err := os.ReadFile(filepath.Join(checkout.Root(), "config", "prerequisites", file))
	Expect(err).NotTo(HaveOccurred())
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		object := &unstructured.Unstructured{}
		Expect(yaml.Unmarshal([]byte(document), &object.Object)).To(Succeed())
		if object.GetKind() == "ValidatingAdmissionPolicyBinding" {
			own := map[string]any{"key": corev1.LabelMetadataName, "operator": "In", "values": namespaces}
			Expect(unstructured.SetNestedSlice(object.Object, []any{own}, "spec", "matchResources", "namespaceSelector", "matchExpressions")).To(Succeed())
		}
		Expect(api.Create(ctx, object.DeepCopy())).To(Succeed())
		objects = append(objects, object)
	}
	return objects
}

// reinstallPolicies waits in between until a request that they reject succeeds. The API server has then stopped its
// watches of the parameters.
func reinstallPolicies(ctx context.Context, objects []*unstructured.Unstructured, request func() error) {
	GinkgoHelper()
	for _, object := range objects {
		Expect(api.Delete(ctx, object.DeepCopy())).To(Succeed())
	}
	Eventually(request).Should(Succeed())
	for _, object := range objects {
		Expect(api.Create(ctx, object.DeepCopy())).To(Succeed())
	}
}

var _ = Describe("The deletion of a namespace", func() {
	It("is rejected while it would delete retained volumes", func(ctx SpecContext) {
		f := newFixture(ctx)
		other := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace + "-other"}}
		Expect(api.Create(ctx, other)).To(Succeed())
		policies := installPolicies(ctx, "retained_volumes.yaml", f.namespace, other.Name)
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
		var claims corev1.PersistentVolumeClaimList
		Expect(api.List(ctx, &claims, client.InNamespace(f.namespace))).To(Succeed())
		Expect(claims.Items).To(HaveEach(HaveField("Annotations", Not(ContainElement(string(hwv1alpha1.VolumesDelete))))))
		Eventually(deletion).Should(rejected) // The API server's cache of PVCs can lag.

		confirm := func(value string) {
			change(ctx, namespace, func(n *corev1.Namespace) { n.Annotations = map[string]string{specs.AnnotationDeleteVolumes: value} })
		}
		confirm("true")
		Eventually(deletion).Should(Succeed())
		confirm("false")
		Eventually(deletion).Should(rejected)
		deleteClaims := func() error { // as the namespace controller does
			return api.DeleteAllOf(ctx, &corev1.PersistentVolumeClaim{}, client.InNamespace(f.namespace), client.DryRunAll)
		}
		Expect(deleteClaims()).To(Succeed(), "the namespace is not terminating")

		By("reinstalling the policies, while the namespace begins to terminate")
		reinstallPolicies(ctx, policies, func() error { return api.Delete(ctx, namespace.DeepCopy()) })
		Eventually(deleteClaims).Should(rejected)
		confirm("true")
		Eventually(deleteClaims).Should(Succeed())
	})
})
