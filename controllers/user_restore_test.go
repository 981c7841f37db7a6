package controllers_test

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// restoreObject creates an object as Velero does: without its UID, owners and status.
func restoreObject(ctx context.Context, backup client.Object) {
	GinkgoHelper()
	backup.SetUID("")
	backup.SetResourceVersion("")
	backup.SetOwnerReferences(nil)
	backup.SetManagedFields(nil)
	Expect(api.Create(ctx, backup)).To(Succeed())
}

var _ = Describe("A namespace that is restored with all its objects", func() {
	var f *fixture
	shortest := func(rs *hwv1alpha1.ReplicaSet) {
		rs.Spec.ClientAccess, rs.Spec.Replicas, rs.Spec.Quorum.Voters = "", 1, 1
	}
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		DeferCleanup(func(ctx SpecContext) {
			Expect(api.DeleteAllOf(ctx, &hwv1alpha1.User{}, client.InNamespace(f.namespace))).To(Succeed())
		})
		f.start(ctx, shortest)
	})
	// restore replaces the ReplicaSet, and some Users and their Secrets, while the cluster keeps its metadata.
	restore := func(ctx context.Context, users []*hwv1alpha1.User, secrets ...*corev1.Secret) {
		GinkgoHelper()
		f.deleteSet(ctx)
		for _, child := range f.children(ctx) {
			change(ctx, child, func(o client.Object) { o.SetOwnerReferences(nil) })
		}
		for _, u := range users {
			deleteUser(ctx, u.DeepCopy())
		}
		for _, secret := range secrets {
			Expect(client.IgnoreNotFound(api.Delete(ctx, secret))).To(Succeed())
			restoreObject(ctx, secret.DeepCopy())
		}
		for _, u := range users {
			restoreObject(ctx, u)
			eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonReplicaSetNotFound)
		}
		Expect(api.Create(ctx, f.set(shortest))).To(Succeed())
		Eventually(f.cluster.Connections).Should(Equal(1))
		f.cluster.Follow(1000, 2)
	}

	It("keeps the passwords of its Users, including the admin's", core, func(ctx SpecContext) {
		users := []*hwv1alpha1.User{
			eventuallyGranted(ctx, f.createUser(ctx, "app")),
			eventuallyGranted(ctx, &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "logs-admin"}}),
		}
		secrets := []*corev1.Secret{f.userSecret(ctx, "app"), f.userSecret(ctx, "logs-admin")}
		credential := f.credentialOf("app")
		restore(ctx, users, secrets...)
		for i, u := range users {
			secret := f.userSecret(ctx, eventuallyGranted(ctx, u).Name)
			Expect(secret.Data).To(HaveKeyWithValue(hwv1alpha1.UserKeyPassword, secrets[i].Data[hwv1alpha1.UserKeyPassword]))
			Expect(metav1.IsControlledBy(secret, u)).To(BeTrue())
		}
		Expect(f.credentialOf("app")).To(BeIdenticalTo(credential))
		Eventually(func() bool { return metav1.IsControlledBy(eventuallyGranted(ctx, users[1]), f.getSet(ctx)) }).Should(BeTrue())
	})

	It("gives the password of a narrowed admin no other permissions before its User is restored", func(ctx SpecContext) {
		admin := eventuallyGranted(ctx, &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "logs-admin"}})
		change(ctx, admin, func(u *hwv1alpha1.User) { u.Spec.ACLs = []hwv1alpha1.ACLRule{} })
		Eventually(f.aclsOf).WithArguments(admin.Principal()).Should(Equal([]string{"grant"}))
		backup := f.userSecret(ctx, admin.Name)
		f.deleteSet(ctx)
		deleteUser(ctx, admin.DeepCopy())
		Expect(api.Delete(ctx, backup)).To(Succeed())
		restoreObject(ctx, backup)
		for _, child := range f.children(ctx) {
			change(ctx, child, func(o client.Object) { o.SetOwnerReferences(nil) })
		}
		Expect(api.Create(ctx, f.set(shortest))).To(Succeed())
		Eventually(f.cluster.Connections).Should(Equal(1))
		f.cluster.Follow(1000, 2)
		Eventually(func() []metav1.Condition { return f.getSet(ctx).Status.Conditions }).
			Should(ContainElement(HaveField("Message", ContainSubstring("restored Secret logs-admin"))))

		restoreObject(ctx, admin)
		eventuallyGranted(ctx, admin)
		Expect(f.aclsOf(admin.Principal())).To(Equal([]string{"grant"}))
	})

	It("revives no password that was revoked after the backup", func(ctx SpecContext) {
		u := eventuallyGranted(ctx, f.createUser(ctx, "app"))
		backup, leaked := f.userSecret(ctx, "app"), f.credentialOf("app")
		Expect(api.Delete(ctx, backup)).To(Succeed())
		Eventually(f.credentialOf).WithArguments("app").ShouldNot(BeIdenticalTo(leaked))
		restore(ctx, []*hwv1alpha1.User{eventuallyGranted(ctx, u)}, backup)
		eventuallyGranted(ctx, u)
		Expect(f.userSecret(ctx, "app").Data[hwv1alpha1.UserKeyPassword]).NotTo(Or(BeEmpty(), Equal(backup.Data[hwv1alpha1.UserKeyPassword])))
	})
})
