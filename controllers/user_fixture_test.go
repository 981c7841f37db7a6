package controllers_test

import (
	"context"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// List records the reconciliations of principals, which start by listing the principal's Users. It also counts the
// lookups of markerTopic.
func (c *observedClient) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	o := (&client.ListOptions{}).ApplyOptions(options)
	if id := controller.ReconcileIDFromContext(ctx); id != "" && o.FieldSelector != nil {
		if principal, ok := o.FieldSelector.RequiresExactMatch("principal"); ok {
			namespace, rest, _ := strings.Cut(principal, "/")
			c.observe(ctx, id, reconcileKey{namespace, nameOf(list, rest)})
		}
	}
	if _, partitions := list.(*hwv1alpha1.PartitionList); partitions && o.FieldSelector != nil {
		if topic, _ := o.FieldSelector.RequiresExactMatch("spec.topic"); topic == markerTopic {
			c.markers.Add(1)
		}
	}
	return c.Client.List(ctx, list, options...)
}

// reconcilePrincipal makes the operator reconcile a principal, and waits for that.
func (f *fixture) reconcilePrincipal(principal string) {
	GinkgoHelper()
	reconciled := operator.fromNow()
	clusters.notify(cluster.Change{ReplicaSet: client.ObjectKey{Namespace: f.namespace, Name: setName.name}, Principals: []string{principal}})
	Eventually(reconciled).WithArguments(reconcileKey{f.namespace, nameOf(&hwv1alpha1.UserList{}, setName.name+"/"+principal)}).Should(BeTrue())
}

// newUserFixture starts a ReplicaSet with a SCRAM listener.
func newUserFixture(ctx context.Context) *fixture {
	f := newFixture(ctx)
	DeferCleanup(func(ctx SpecContext) {
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.ReplicaSet{}, client.InNamespace(f.namespace))).To(Succeed())
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.User{}, client.InNamespace(f.namespace))).To(Succeed())
		Eventually(func() ([]hwv1alpha1.User, error) {
			var left hwv1alpha1.UserList
			err := api.List(ctx, &left, client.InNamespace(f.namespace))
			return left.Items, err
		}).Should(BeEmpty(), "finalizers always end")
	})
	f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
		rs.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{Mode: hwv1alpha1.AuthorizationAudit}
		rs.Spec.Listeners = &[]hwv1alpha1.Listener{
			{Name: "scram", Port: 9096, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}},
		}
	})
	return f
}

// createUser creates a User with a password that may read the topic with its name.
func (f *fixture) createUser(ctx context.Context, name string, edits ...func(*hwv1alpha1.UserSpec)) *hwv1alpha1.User {
	GinkgoHelper()
	u := &hwv1alpha1.User{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name},
		Spec: hwv1alpha1.UserSpec{
			ReplicaSetRef:  hwv1alpha1.ReplicaSetReference{Name: setName.name},
			Authentication: hwv1alpha1.UserAuthentication{Type: hwv1alpha1.UserPassword},
			ACLs: []hwv1alpha1.ACLRule{{
				Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: name}, Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead},
			}},
		},
	}
	for _, edit := range edits {
		edit(&u.Spec)
	}
	Expect(api.Create(ctx, u)).To(Succeed())
	return u
}

// eventuallyUser refreshes u until a condition has a reason.
func eventuallyUser(ctx context.Context, u *hwv1alpha1.User, condition, reason string) *hwv1alpha1.User {
	GinkgoHelper()
	Eventually(func(g Gomega) {
		g.Expect(api.Get(ctx, client.ObjectKeyFromObject(u), u)).To(Succeed())
		g.Expect(u.Status.ObservedGeneration).To(Equal(u.Generation))
		g.Expect(meta.FindStatusCondition(u.Status.Conditions, condition)).To(HaveField("Reason", reason))
	}).Should(Succeed())
	return u
}

func eventuallyGranted(ctx context.Context, u *hwv1alpha1.User) *hwv1alpha1.User {
	GinkgoHelper()
	return eventuallyUser(ctx, u, hwv1alpha1.UserReady, hwv1alpha1.ReasonAccessGranted)
}

func deleteUser(ctx context.Context, u *hwv1alpha1.User) {
	GinkgoHelper()
	Expect(api.Delete(ctx, u)).To(Succeed())
	Eventually(func() error { return api.Get(ctx, client.ObjectKeyFromObject(u), &hwv1alpha1.User{}) }).Should(MatchError(apierrors.IsNotFound, "IsNotFound"))
}

// userSecret waits for a Secret and returns it.
func (f *fixture) userSecret(ctx context.Context, name string) *corev1.Secret {
	GinkgoHelper()
	secret := &corev1.Secret{}
	Eventually(func() error { return api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: name}, secret) }).Should(Succeed())
	return secret
}

// aclsOf returns the resource names in a principal's ACLs, with "grant" for a login grant.
func (f *fixture) aclsOf(principal string) (names []string) {
	for acl := range f.cluster.Image().ACLsOfPrincipal(principal) {
		if _, isGrant := access.LoginGrantOf(acl); isGrant {
			names = append(names, "grant")
		} else {
			names = append(names, acl.ResourceName)
		}
	}
	slices.Sort(names)
	return names
}

func (f *fixture) credentialOf(name string) *metadata.UserScramCredentialRecord {
	credential, _ := f.cluster.Image().ScramCredential(access.SHA512, name)
	return credential
}
