package controllers_test

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

var _ = Describe("A cluster that starts on existing volumes", func() {
	It("tells its brokers the access of each User, until the metadata has no other", func(ctx SpecContext) {
		f := newUserFixture(ctx)
		files := func() map[string]string {
			var config corev1.ConfigMap
			Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, &config)).To(Succeed())
			return config.Data
		}
		kept := eventuallyGranted(ctx, f.createUser(ctx, "kept"))
		rotated := eventuallyGranted(ctx, f.createUser(ctx, "rotated"))
		narrowed := eventuallyGranted(ctx, f.createUser(ctx, "narrowed"))
		gone := eventuallyGranted(ctx, f.createUser(ctx, "gone"))
		external := eventuallyGranted(ctx, f.createUser(ctx, "external", func(s *hwv1alpha1.UserSpec) {
			s.Authentication.Type = hwv1alpha1.UserExternal
			s.ACLs = append(s.ACLs, hwv1alpha1.ACLRule{
				Resource:   hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: "denied"},
				Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationAll}, Permission: hwv1alpha1.PermissionDeny,
			})
		}))
		Expect(files()).NotTo(HaveKey(access.RosterFile))

		change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Hibernate = true })
		Eventually(f.cluster.Connections).Should(BeZero())
		f.cluster.Lose(cluster.Disconnected, time.Now())
		deleteUser(ctx, gone)
		deleteUser(ctx, external)
		Expect(api.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: rotated.Status.SecretName}})).To(Succeed())
		change(ctx, narrowed, func(u *hwv1alpha1.User) { u.Spec.ACLs[0].Resource.Name = "another" })
		for _, u := range []*hwv1alpha1.User{rotated, narrowed} {
			Eventually(func() (string, error) {
				err := api.Get(ctx, client.ObjectKeyFromObject(u), u)
				return u.Status.AccessDigest, err
			}).Should(BeEmpty())
		}

		change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Hibernate = false })
		Eventually(f.pods).WithArguments(ctx).ShouldNot(BeEmpty())
		Expect(kept.Status.AccessDigest).NotTo(BeEmpty())
		Expect(access.ParseRoster(files()[access.RosterFile])).To(Equal(access.Roster{
			string(kept.UID): kept.Status.AccessDigest, string(rotated.UID): access.Unknown, string(narrowed.UID): access.Unknown,
		}))

		f.cluster.Follow(0, 2)
		Eventually(files).ShouldNot(HaveKey(access.RosterFile))
		Expect(f.credentialOf("gone")).To(BeNil())
		Expect(f.credentialOf("kept")).NotTo(BeNil())
		Expect(f.aclsOf("User:external")).To(BeEmpty(), "the deletion removes its denial, as on a running cluster")
		Eventually(func() map[string]string { return f.getSet(ctx).Annotations }).ShouldNot(HaveKey(HavePrefix("deleted-user.")))
	})
})
