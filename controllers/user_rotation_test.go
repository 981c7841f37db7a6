package controllers_test

import (
	"context"
	"encoding/json"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

var _ = Describe("The rotation of a password", func() {
	var f *fixture
	var ahead time.Duration
	BeforeEach(func(ctx SpecContext) {
		f = newUserFixture(ctx)
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: release.PasswordOverlaps.Level})
	})
	overlaps := func() bool { return access.Overlaps(f.credentialOf("app")) }
	// rotate does what the plugin does.
	rotate := func(ctx context.Context, u *hwv1alpha1.User, command hwv1alpha1.RotationCommand) {
		GinkgoHelper()
		ahead += time.Second
		command.RequestedAt = metav1.NewTime(time.Now().Add(ahead))
		text, err := json.Marshal(command)
		Expect(err).NotTo(HaveOccurred())
		change(ctx, u, func(u *hwv1alpha1.User) {
			u.Annotations = map[string]string{hwv1alpha1.RotationAnnotation: string(text)}
		})
		Eventually(func() bool { return api.Get(ctx, client.ObjectKeyFromObject(u), u) == nil && u.Observed() }).Should(BeTrue())
	}
	specify := func(ctx context.Context, u *hwv1alpha1.User, rotation *hwv1alpha1.PasswordRotation) {
		GinkgoHelper()
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.Authentication.Rotation = rotation })
		eventuallyGranted(ctx, u)
	}

	It("runs out after a revert, and ends only with an explicit 0s", core, func(ctx SpecContext) {
		u := eventuallyGranted(ctx, f.createUser(ctx, "app"))
		specify(ctx, u, &hwv1alpha1.PasswordRotation{Overlap: "7d", RequestedAt: new(metav1.Now())})
		Expect(overlaps()).To(BeTrue())
		rotated := f.credentialOf("app")
		specify(ctx, u, nil)
		Expect(f.credentialOf("app")).To(BeIdenticalTo(rotated))
		Expect(u.Status.OldPassword).NotTo(BeNil())
		specify(ctx, u, &hwv1alpha1.PasswordRotation{Overlap: "0s"})
		Expect(overlaps()).To(BeFalse())

		By("letting a command override the spec once")
		rotate(ctx, u, hwv1alpha1.RotationCommand{Overlap: "1h"})
		f.reconcilePrincipal(u.Principal())
		Expect(overlaps()).To(BeTrue())
	})

	It("leaves no overlap behind for the next change of a source", func(ctx SpecContext) {
		source := &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "own", Labels: map[string]string{hwv1alpha1.PasswordSourceLabel: "true"}},
			StringData: map[string]string{"password": "first"},
		}
		Expect(api.Create(ctx, source)).To(Succeed())
		u := eventuallyGranted(ctx, f.createUser(ctx, "app", func(s *hwv1alpha1.UserSpec) {
			s.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "own"}
		}))
		supply := func(password string) {
			GinkgoHelper()
			change(ctx, source, func(s *corev1.Secret) { s.Data["password"] = []byte(password) })
			Eventually(func() string { return string(f.userSecret(ctx, "app").Data["password"]) }).Should(Equal(password))
			f.reconcilePrincipal(u.Principal())
		}
		rotate(ctx, u, hwv1alpha1.RotationCommand{Overlap: "24h"})
		supply("second")
		Expect(overlaps()).To(BeTrue())
		supply("third")
		Eventually(overlaps).Should(BeFalse())

		By("keeping the overlap of the manifest after a finished one")
		specify(ctx, u, &hwv1alpha1.PasswordRotation{Overlap: "7d"})
		supply("fourth")
		rotate(ctx, u, hwv1alpha1.RotationCommand{Overlap: "0s", Finish: true})
		Expect(overlaps()).To(BeFalse())
		supply("fifth")
		Expect(overlaps()).To(BeTrue())
	})
})
