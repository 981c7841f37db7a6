package controllers_test

import (
	"context"
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// oddField is a field of a spec with a value that an older CRD admitted and Go cannot decode.
type oddField struct {
	kind, plural, name string
	// path is the field, and keyword the part of its schema that rejects the value.
	path, keyword, value string
}

// set writes value, or removes the field if it is nil.
func (o oddField) set(ctx context.Context, namespace string, value any) (*unstructured.Unstructured, error) {
	patch, object := &unstructured.Unstructured{Object: map[string]any{}}, &unstructured.Unstructured{}
	Expect(unstructured.SetNestedField(patch.Object, value, strings.Split(o.path, ".")...)).To(Succeed())
	patch.SetGroupVersionKind(hwv1alpha1.GroupVersion.WithKind(o.kind))
	patch.SetNamespace(namespace)
	patch.SetName(o.name)
	patch.DeepCopyInto(object)
	return object, api.Patch(ctx, object, client.Merge)
}

// store writes the odd value. The CRD admits it until the end of the spec.
func (o oddField) store(ctx context.Context, namespace string) (object *unstructured.Unstructured) {
	GinkgoHelper()
	crd := &unstructured.Unstructured{}
	crd.SetAPIVersion("apiextensions.k8s.io/v1")
	crd.SetKind("CustomResourceDefinition")
	Expect(api.Get(ctx, client.ObjectKey{Name: o.plural + "." + hwv1alpha1.GroupVersion.Group}, crd)).To(Succeed())
	original := crd.Object["spec"]
	removal := fmt.Sprintf(`[{"op":"remove","path":"/spec/versions/0/schema/openAPIV3Schema/properties/%s/%s"}]`, strings.ReplaceAll(o.path, ".", "/properties/"), o.keyword)
	Expect(api.Patch(ctx, crd, client.RawPatch(types.JSONPatchType, []byte(removal)))).To(Succeed())
	DeferCleanup(func(ctx SpecContext) {
		change(ctx, crd, func(crd *unstructured.Unstructured) { crd.Object["spec"] = original })
	})
	Eventually(func() (err error) {
		object, err = o.set(ctx, namespace, o.value)
		return err
	}).Should(Succeed())
	return object
}

func eventuallyStalled(ctx context.Context, object *unstructured.Unstructured, message any) {
	GinkgoHelper()
	Eventually(func(g Gomega) {
		g.Expect(api.Get(ctx, client.ObjectKeyFromObject(object), object)).To(Succeed())
		conditions, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions")
		g.Expect(conditions).To(ContainElement(And(
			HaveKeyWithValue("type", hwv1alpha1.ConditionStalled), HaveKeyWithValue("message", message), HaveKeyWithValue("observedGeneration", object.GetGeneration()),
		)))
	}).Should(Succeed())
}

var _ = Describe("Odd objects", func() {
	It("reports a spec that does not decode, applies none of it, and reconciles the other objects", func(ctx SpecContext) {
		f := newUserFixture(ctx)
		DeferCleanup(func(ctx SpecContext) {
			Expect(api.DeleteAllOf(ctx, &hwv1alpha1.Topic{}, client.InNamespace(f.namespace))).To(Succeed())
			Eventually(func() []hwv1alpha1.Topic { return f.topics(ctx, api) }).Should(BeEmpty())
		})
		fields := []oddField{
			{"Partition", "partitions", "single", "spec.retention.size", "x-kubernetes-validations", "1e1.5"},
			{"Topic", "topics", "orders", "spec.retention.size", "x-kubernetes-validations", "1e-99999"},
			{"User", "hwusers", "alice", "spec.quotas.producerByteRate", "x-kubernetes-validations", "1K"},
			{"ReplicaSet", "hwreplicasets", "logs", "spec.restartedAt", "pattern", "2026-01-31t12:00:00z"},
		}
		Expect(api.Create(ctx, f.partition("single", nil))).To(Succeed())
		orders := createTopic(ctx, f.newTopic("orders", 1, deletes))
		eventuallyGranted(ctx, f.createUser(ctx, "alice"))
		retention := func() (sizes []string) {
			for _, topic := range []string{"single", "orders"} {
				size, _ := f.cluster.Image().Config(metadata.ResourceTopic, topic).Get("retention.bytes")
				sizes = append(sizes, size)
			}
			return sizes
		}
		for _, field := range fields[:2] {
			Expect(field.set(ctx, f.namespace, "1Mi")).Error().NotTo(HaveOccurred())
		}
		Eventually(retention).Should(HaveEach("1048576"))
		pod := f.pods(ctx)["logs-0"].UID

		for _, field := range fields {
			cause := ContainSubstring("%s is %q", field.path, field.value)
			eventuallyStalled(ctx, field.store(ctx, f.namespace), cause)
			Expect(f.allEvents(ctx)).To(ContainElement(And(HaveField("Regarding.Kind", field.kind), HaveField("Note", cause))))
		}
		later := f.newTopic("later", 1)
		later.Spec.Retention = &hwv1alpha1.Retention{Time: new(hwv1alpha1.Duration("1h"))}
		createTopic(ctx, later)
		By("restoring a Partition of a Topic")
		child := fields[0]
		child.name = "later-0"
		stored, err := child.set(ctx, f.namespace, child.value)
		Expect(err).NotTo(HaveOccurred())
		Eventually(func(g Gomega) {
			g.Expect(api.Get(ctx, client.ObjectKeyFromObject(stored), stored)).To(Succeed())
			g.Expect(stored.Object["spec"]).To(HaveKeyWithValue("retention", Equal(map[string]any{"time": "1h"})))
		}).Should(Succeed())
		eventuallyGranted(ctx, f.createUser(ctx, "bob"))
		Expect(retention()).To(HaveEach("1048576"))
		Expect(f.aclsOf("User:alice")).To(ConsistOf("alice", "grant"))
		Expect(f.pods(ctx)["logs-0"].UID).To(Equal(pod))

		for i, value := range []any{"2Mi", "2Mi", "2Mi", nil} {
			corrected, err := fields[i].set(ctx, f.namespace, value)
			Expect(err).NotTo(HaveOccurred())
			eventuallyStalled(ctx, corrected, BeEmpty())
		}
		Eventually(retention).Should(HaveEach("2097152"))
		eventuallyApplied(ctx, orders)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
	})

	It("reads the objects that are too large for the cache from the API server", func(ctx SpecContext) {
		f, padding := newUserFixture(ctx), strings.Repeat("x", 300<<10)
		pod := f.pods(ctx)["logs-0"]
		change(ctx, &pod, func(pod *corev1.Pod) { pod.Annotations["padding"] = padding[:100<<10] })
		Eventually(func() bool { return caches.IsSummary(new(f.podsIn(ctx, operator)["logs-0"])) }).Should(BeTrue())
		f.volumeLost(ctx, "logs-0")
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonVolumeLost)

		Expect(api.Create(ctx, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "source", Labels: map[string]string{hwv1alpha1.PasswordSourceLabel: "true"}},
			StringData: map[string]string{"password": "correct-horse-battery", "padding": padding},
		})).To(Succeed())
		eventuallyGranted(ctx, f.createUser(ctx, "alice", func(spec *hwv1alpha1.UserSpec) {
			spec.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "source"}
		}))
		Expect(f.userSecret(ctx, "alice").Data).To(HaveKeyWithValue("password", BeEquivalentTo("correct-horse-battery")))
	})
})
