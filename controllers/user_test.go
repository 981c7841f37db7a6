package controllers_test

import (
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var _ = Describe("A User", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newUserFixture(ctx) })

	It("gets a Secret and access, keeps both against drift, and loses access when it is deleted", core, func(ctx SpecContext) {
		u := eventuallyGranted(ctx, f.createUser(ctx, "orders", func(s *hwv1alpha1.UserSpec) {
			s.Secret = &hwv1alpha1.UserSecret{Labels: map[string]hwv1alpha1.LabelText{"team": "shop"}}
		}))
		Expect(u.Status).To(And(HaveField("Principal", "User:orders"), HaveField("SecretName", "orders"), HaveField("Listener", "scram")))
		secret, credential := f.userSecret(ctx, "orders"), f.credentialOf("orders")
		password := string(secret.Data[hwv1alpha1.UserKeyPassword])
		Expect(string(secret.Data[hwv1alpha1.UserKeyBootstrapServers])).To(Equal(f.getSet(ctx).Status.Listeners[0].Bootstrap))
		Expect(secret.Labels).To(HaveKeyWithValue("team", "shop"))
		Expect(f.aclsOf("User:orders")).To(Equal([]string{"grant", "orders"}))
		Expect(credential).NotTo(BeNil())

		By("writing nothing when nothing has changed, also across a restart")
		f.reconcilePrincipal("User:orders")
		calls := f.cluster.Calls()
		f.cluster.StartOperator(func() { f.reconcilePrincipal("User:orders") })
		f.reconcilePrincipal("User:orders")
		Expect(f.cluster.Calls()).To(Equal(calls))
		Expect(f.userSecret(ctx, "orders").ResourceVersion).To(Equal(secret.ResourceVersion))
		Expect(eventuallyGranted(ctx, u.DeepCopy()).ResourceVersion).To(Equal(u.ResourceVersion))

		By("reverting an ACL of its principal only")
		extra := metadata.AccessControlEntryRecord{ResourceType: 2, ResourceName: "extra", PatternType: 3, Principal: "User:orders", Host: "*", Operation: 3, PermissionType: 3}
		foreign := extra
		foreign.Principal = "User:other"
		Expect(f.cluster.Access().CreateACLs(ctx, []metadata.AccessControlEntryRecord{extra, foreign})).To(Succeed())
		Eventually(f.aclsOf).WithArguments("User:orders").Should(Equal([]string{"grant", "orders"}))

		By("moving the password to a renamed Secret")
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.Secret = &hwv1alpha1.UserSecret{Name: "renamed"} })
		Expect(eventuallyGranted(ctx, u).Status.SecretName).To(Equal("renamed"))
		Expect(api.Get(ctx, client.ObjectKeyFromObject(secret), secret)).NotTo(Succeed())
		secret = f.userSecret(ctx, "renamed")
		Expect(string(secret.Data[hwv1alpha1.UserKeyPassword])).To(Equal(password))
		Expect(f.credentialOf("orders")).To(BeIdenticalTo(credential))

		By("replacing the password of a deleted Secret")
		Eventually(func() error {
			return operator.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "orders"}, &corev1.Secret{})
		}).ShouldNot(Succeed())
		f.reconcilePrincipal("User:orders") // A reconciliation in flight could still copy the password from the previous Secret.
		Expect(api.Delete(ctx, secret)).To(Succeed())
		Expect(string(f.userSecret(ctx, "renamed").Data[hwv1alpha1.UserKeyPassword])).NotTo(Equal(password))
		Eventually(f.credentialOf).WithArguments("orders").ShouldNot(BeIdenticalTo(credential))

		deleteUser(ctx, u)
		Expect(f.aclsOf("User:orders")).To(BeEmpty())
		Expect(f.credentialOf("orders")).To(BeNil())
		Expect(f.aclsOf("User:other")).To(Equal([]string{"extra"}))
		Expect(fmt.Sprint(f.allEvents(ctx), u.Status)).NotTo(ContainSubstring(password))
	})

	It("reads and writes only the Secrets that are meant for it", func(ctx SpecContext) {
		foreign := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "foreign"}, Data: map[string][]byte{"password": []byte("first")}}
		Expect(api.Create(ctx, foreign)).To(Succeed())
		eventuallyUser(ctx, eventuallyUser(ctx, f.createUser(ctx, "foreign"), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonNameTaken),
			hwv1alpha1.ConditionStalled, hwv1alpha1.ReasonActionRequired)
		Expect(f.userSecret(ctx, "foreign")).To(Equal(foreign))
		Expect(f.aclsOf("User:foreign")).To(BeEmpty())
		eventuallyUser(ctx, f.createUser(ctx, "logs-cluster-ca"), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonInvalidSpec)

		u := f.createUser(ctx, "orders", func(s *hwv1alpha1.UserSpec) {
			s.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "foreign"}
		})
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonPasswordUnavailable)
		Expect(api.Get(ctx, client.ObjectKeyFromObject(u), &corev1.Secret{})).NotTo(Succeed())

		By("following a labelled source")
		change(ctx, foreign, func(s *corev1.Secret) { s.Labels = map[string]string{hwv1alpha1.PasswordSourceLabel: "true"} })
		eventuallyGranted(ctx, u)
		first := f.credentialOf("orders")
		change(ctx, foreign, func(s *corev1.Secret) { s.Data["password"] = []byte("second") })
		Eventually(f.credentialOf).WithArguments("orders").ShouldNot(BeIdenticalTo(first))
		Expect(f.userSecret(ctx, "orders").Data).To(HaveKeyWithValue("password", []byte("second")))

		By("withdrawing an ACL even without the source")
		Expect(api.Delete(ctx, foreign)).To(Succeed())
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonPasswordUnavailable)
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.ACLs = []hwv1alpha1.ACLRule{} })
		Eventually(f.aclsOf).WithArguments("User:orders").Should(Equal([]string{"grant"}))
		Expect(f.credentialOf("orders")).NotTo(BeNil())
	})

	It("leaves a principal to the older User", func(ctx SpecContext) {
		shared := func(s *hwv1alpha1.UserSpec) { s.Username = "Shared" }
		winner := eventuallyGranted(ctx, f.createUser(ctx, "winner", shared))
		calls := f.cluster.Calls()
		deleteUser(ctx, eventuallyUser(ctx, f.createUser(ctx, "loser", shared), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed))
		successor := eventuallyUser(ctx, f.createUser(ctx, "successor", shared), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed)
		Expect(f.cluster.Calls()).To(Equal(calls))

		deleteUser(ctx, winner)
		eventuallyGranted(ctx, successor)
		Expect(f.aclsOf("User:Shared")).To(Equal([]string{"grant", "successor"}))
	})

	Describe("that is renamed", func() {
		var old *hwv1alpha1.User
		sameAccess := func(s *hwv1alpha1.UserSpec) {
			s.Username, s.Secret, s.ACLs[0].Resource.Name = "app", &hwv1alpha1.UserSecret{Name: "app"}, "orders"
		}
		removeOld := func(ctx SpecContext) {
			Expect(api.Delete(ctx, old)).To(Succeed())
			Expect(api.Patch(ctx, old, client.RawPatch(client.Merge.Type(), []byte(`{"metadata":{"finalizers":null}}`)))).To(Succeed())
			Eventually(func() error { return operator.Get(ctx, client.ObjectKeyFromObject(old), &hwv1alpha1.User{}) }).ShouldNot(Succeed())
		}
		BeforeEach(func(ctx SpecContext) { old = eventuallyGranted(ctx, f.createUser(ctx, "old", sameAccess)) })

		It("hands its Secret and access over without an interruption", func(ctx SpecContext) {
			data, credential := f.userSecret(ctx, "app").Data, f.credentialOf("app")
			renamed := eventuallyUser(ctx, f.createUser(ctx, "new", sameAccess), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed)
			Expect(f.userSecret(ctx, "app").OwnerReferences).To(HaveExactElements(HaveField("UID", old.UID), HaveField("UID", renamed.UID)))
			deleteUser(ctx, old)
			eventuallyGranted(ctx, renamed)
			Expect(f.userSecret(ctx, "app")).To(And(HaveField("Data", data), HaveField("OwnerReferences", HaveExactElements(HaveField("UID", renamed.UID)))))
			Expect(f.credentialOf("app")).To(BeIdenticalTo(credential))
			Expect(f.aclsOf("User:app")).To(Equal([]string{"grant", "orders"}))
			Expect(f.allEvents(ctx)).NotTo(ContainElement(HaveField("Reason", hwv1alpha1.EventAccessRevoked)))
		})

		It("leaves its Secret to a successor that takes over after it is gone", func(ctx SpecContext) {
			data := f.userSecret(ctx, "app").Data
			renamed := eventuallyUser(ctx, f.createUser(ctx, "new", sameAccess), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed)
			f.cluster.StartOperator(func() { removeOld(ctx) })
			eventuallyGranted(ctx, renamed)
			Expect(f.userSecret(ctx, "app").Data).To(Equal(data))
		})

		It("keeps its access, and stalls no successor, while a write of the Secret is forbidden", func(ctx SpecContext) {
			credential := f.credentialOf("app")
			renamed := eventuallyUser(ctx, f.createUser(ctx, "new", sameAccess), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed)
			allow := f.denyAs(ctx, metav1.StatusReasonForbidden, "secrets", &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "app"}})
			Expect(api.Delete(ctx, old)).To(Succeed())
			eventuallyUser(ctx, renamed, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonResourceRejected)
			eventuallyUser(ctx, renamed, hwv1alpha1.ConditionStalled, hwv1alpha1.ReasonNotStalled)
			allow()
			eventuallyGranted(ctx, renamed)
			eventuallyDeleted(ctx, old)
			Expect(f.credentialOf("app")).To(BeIdenticalTo(credential))
		})

		It("keeps its access after it is gone, while the successor retries a write of the Secret", func(ctx SpecContext) {
			credential := f.credentialOf("app")
			renamed := eventuallyUser(ctx, f.createUser(ctx, "new", sameAccess), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed)
			allow := f.denyAs(ctx, metav1.StatusReasonForbidden, "secrets", &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "app"}})
			f.cluster.StartOperator(func() { removeOld(ctx) })
			eventuallyUser(ctx, renamed, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonResourceRejected)
			allow()
			eventuallyGranted(ctx, renamed)
			Expect(f.credentialOf("app")).To(BeIdenticalTo(credential))
		})

		It("loses its access after it is gone, if a rejected successor has only begun to take over", func(ctx SpecContext) {
			rejected := f.createUser(ctx, "successor", func(s *hwv1alpha1.UserSpec) {
				s.Username, s.Authentication.PasswordSecretRef = "app", &hwv1alpha1.PasswordSecretReference{Name: "missing"}
			})
			eventuallyUser(ctx, rejected, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed)
			f.cluster.StartOperator(func() {
				removeOld(ctx)
				grant := access.LoginGrant{Principal: "User:app", Credential: "hwuser_Password_successor_" + string(rejected.UID)}
				Expect(f.cluster.Access().CreateACLs(ctx, []metadata.AccessControlEntryRecord{grant.ACL()})).To(Succeed())
			})
			Eventually(f.aclsOf).WithArguments("User:app").Should(BeEmpty())
			Expect(f.credentialOf("app")).To(BeNil())
		})

		It("loses its access if the successor is rejected", func(ctx SpecContext) {
			rejected := f.createUser(ctx, "new", sameAccess, func(s *hwv1alpha1.UserSpec) {
				s.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "missing"}
			})
			eventuallyUser(ctx, rejected, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAlreadyClaimed)
			deleteUser(ctx, old)
			Expect(f.aclsOf("User:app")).To(BeEmpty())
			Expect(f.credentialOf("app")).To(BeNil())
		})
	})

	DescribeTable("does not take a Secret that merely lists it as an owner", func(ctx SpecContext, ofAnotherUser bool) {
		reference := func(u *hwv1alpha1.User, controller bool) metav1.OwnerReference {
			return metav1.OwnerReference{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: hwv1alpha1.KindUser, Name: u.Name, UID: u.UID, Controller: &controller}
		}
		elsewhere := func(s *hwv1alpha1.UserSpec) { s.ReplicaSetRef.Name = "gone" }
		u := eventuallyUser(ctx, f.createUser(ctx, "app", elsewhere), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonReplicaSetNotFound)
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "app", OwnerReferences: []metav1.OwnerReference{reference(u, false)}}}
		if ofAnotherUser {
			owner := eventuallyUser(ctx, f.createUser(ctx, "owner", elsewhere), hwv1alpha1.UserAccepted, hwv1alpha1.ReasonReplicaSetNotFound)
			secret.Labels = map[string]string{hwv1alpha1.UserTypeLabel: string(hwv1alpha1.UserPassword)}
			secret.OwnerReferences = append(secret.OwnerReferences, reference(owner, true))
		}
		Expect(api.Create(ctx, secret)).To(Succeed())
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.ReplicaSetRef.Name = "logs" })
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonNameTaken)
	}, Entry("from another tool", false), Entry("from a User that still exists", true))

	It("holds the omitted host of an Allow until the manifest removes that", func(ctx SpecContext) {
		u := eventuallyGranted(ctx, f.createUser(ctx, "orders", func(s *hwv1alpha1.UserSpec) { s.ACLs[0].Host = "192.0.2.1" }))
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.ACLs[0].Host = "" })
		acls := eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonOmissionHeld).DeepCopy().Spec.ACLs
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.ACLs = nil })
		Eventually(f.aclsOf).WithArguments("User:orders").Should(Equal([]string{"grant"}))
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.ACLs = acls })
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonAccepted)
	})

	It("applies its denials while it is rejected, until it is deleted", func(ctx SpecContext) {
		u := f.createUser(ctx, "orders", func(s *hwv1alpha1.UserSpec) {
			s.ACLs[0].Permission, s.Authentication.PasswordSecretRef = hwv1alpha1.PermissionDeny, &hwv1alpha1.PasswordSecretReference{Name: "missing"}
		})
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonPasswordUnavailable)
		Eventually(f.aclsOf).WithArguments("User:orders").Should(ConsistOf(HavePrefix("hwrejected_"+f.namespace), "orders"))
		deleteUser(ctx, u)
		Expect(f.aclsOf("User:orders")).To(BeEmpty())
	})

	It("follows a corrected replicaSetRef", func(ctx SpecContext) {
		u := f.createUser(ctx, "orders", func(s *hwv1alpha1.UserSpec) { s.ReplicaSetRef.Name = "lgos" })
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonReplicaSetNotFound)
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.ReplicaSetRef.Name = "logs" })
		eventuallyGranted(ctx, u)
	})

	It("loses access after it disappeared while the cluster was unavailable", func(ctx SpecContext) {
		gone, kept := eventuallyGranted(ctx, f.createUser(ctx, "gone")), eventuallyGranted(ctx, f.createUser(ctx, "kept"))
		change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Hibernate = true })
		Eventually(f.cluster.Connections).Should(BeZero())
		f.cluster.Lose(cluster.Disconnected, time.Now())
		deleteUser(ctx, gone)
		Expect(f.events(ctx, hwv1alpha1.KindUser, "gone", hwv1alpha1.EventRevocationDeferred)).To(HaveLen(1))
		Expect(f.aclsOf("User:gone")).NotTo(BeEmpty())

		change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Hibernate = false })
		Eventually(f.cluster.Connections).Should(Equal(1))
		f.cluster.Follow(0, 2)
		Eventually(f.aclsOf).WithArguments("User:gone").Should(BeEmpty())
		Expect(f.credentialOf("gone")).To(BeNil())
		Expect(f.aclsOf(kept.Principal())).To(Equal([]string{"grant", "kept"}))
		Eventually(f.events).WithArguments(ctx, hwv1alpha1.KindReplicaSet, "logs", hwv1alpha1.EventAccessRevoked).
			Should(ContainElement(ContainSubstring("deleted User gone")))
	})
})

var _ = Describe("The operator", func() {
	It("applies a User's request quota", func(ctx SpecContext) {
		f := newUserFixture(ctx)
		u := f.createUser(ctx, "orders", func(s *hwv1alpha1.UserSpec) {
			s.Quotas = &hwv1alpha1.UserQuotas{RequestPercentage: new(int32(50))}
		})
		eventuallyGranted(ctx, u)
		Expect(f.cluster.Calls()).To(ContainElement(ContainSubstring("request_percentage:50")))
	})

	It("A User with an ACL for a range gets no access until host ranges are enabled", func(ctx SpecContext) {
		f := newUserFixture(ctx)
		u := f.createUser(ctx, "orders", func(s *hwv1alpha1.UserSpec) { s.ACLs[0].Host = "10.0.0.0/8" })
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonRefused)
		Expect(f.aclsOf(u.Principal())).To(BeEmpty())
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1})
		f.reconcilePrincipal(u.Principal())
		eventuallyGranted(ctx, u)
		Expect(f.aclsOf(u.Principal())).To(ConsistOf("grant", "orders"))
	})
})
