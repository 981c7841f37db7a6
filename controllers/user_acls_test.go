package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var _ = Describe("A User with ACLs", func() {
	It("stalls while the cluster ignores ACLs, and keeps only the access that it had", func(ctx SpecContext) {
		f := newUserFixture(ctx)
		setMode := func(mode hwv1alpha1.AuthorizationMode) {
			change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) {
				rs.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen
				rs.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{Mode: mode}
			})
			Eventually(f.getSet).WithArguments(ctx).Should(Satisfy(func(rs *hwv1alpha1.ReplicaSet) bool {
				return rs.Status.ObservedGeneration == rs.Generation
			}))
		}
		earlier := eventuallyGranted(ctx, f.createUser(ctx, "earlier"))
		setMode(hwv1alpha1.AuthorizationDisabled)

		expectIgnored := func(u *hwv1alpha1.User) {
			GinkgoHelper()
			eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonACLsIgnored)
			eventuallyUser(ctx, u, hwv1alpha1.ConditionStalled, hwv1alpha1.ReasonActionRequired)
			eventuallyUser(ctx, u, hwv1alpha1.UserReady, hwv1alpha1.ReasonAccessGranted)
			Expect(f.credentialOf(u.Name)).NotTo(BeNil())
		}
		expectIgnored(earlier)

		app := eventuallyUser(ctx, f.createUser(ctx, "app"), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonRefused)
		Expect(app.Status.Conditions).To(ContainElement(HaveField("Message", ContainSubstring("spec.authorization.mode"))))
		Expect(f.credentialOf("app")).To(BeNil())
		Expect(api.Get(ctx, client.ObjectKeyFromObject(app), &corev1.Secret{})).NotTo(Succeed())

		change(ctx, earlier, func(u *hwv1alpha1.User) { u.Spec.ACLs[0].Resource.Name = "changed" })
		Eventually(f.aclsOf).WithArguments("User:earlier").Should(ContainElement("changed"))

		By("adding the first ACL to a User, which keeps its password")
		plain := eventuallyGranted(ctx, f.createUser(ctx, "plain", func(s *hwv1alpha1.UserSpec) { s.ACLs = nil }))
		change(ctx, plain, func(u *hwv1alpha1.User) { u.Spec.ACLs = app.Spec.ACLs })
		expectIgnored(plain)

		setMode(hwv1alpha1.AuthorizationAudit)
		for _, u := range []*hwv1alpha1.User{earlier, app, plain} {
			eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAccepted)
			eventuallyUser(ctx, u, hwv1alpha1.ConditionStalled, hwv1alpha1.ReasonNotStalled)
		}
	})
})
