package security

import (
	"context"
	"crypto/tls"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// addTenants adds the credentials of the principalRules that belong to other namespaces.
func (m *matrix) addTenants(ctx context.Context) {
	// Only the grant that is withdrawn covers the resources of the requests.
	other, withdrawn := newTenant(ctx, m.Cluster, "other", "other-"), newTenant(ctx, m.Cluster, "withdrawn", scratchPrefix)
	grantTo(ctx, m.Cluster, other, withdrawn)
	add := func(principal string, t tenant, name string, onTopics ...hwv1alpha1.ACLOperation) []*hwv1alpha1.User {
		withPassword, withCertificate := t.newUser(name, hwv1alpha1.UserPassword, onTopics...), t.newUser(name+certificateSuffix, hwv1alpha1.UserCertificate, onTopics...)
		t.create(ctx, withPassword)
		t.create(ctx, withCertificate)
		data := readSecret(ctx, t.Cluster, withCertificate.Name).Data
		creds := presenting(new(fw.Must(tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey]))))
		creds.login = loginFrom(ctx, t.Cluster, name).mechanism()
		m.credentials[principal] = creds
		return []*hwv1alpha1.User{withPassword, withCertificate}
	}
	// Write on any topic would allow InitProducerId.
	allButWrite := []hwv1alpha1.ACLOperation{
		hwv1alpha1.OperationRead, hwv1alpha1.OperationCreate, hwv1alpha1.OperationDelete, hwv1alpha1.OperationAlter, hwv1alpha1.OperationAlterConfigs,
	}
	add("tenant with another prefix", other, "other-plain", allButWrite...)

	for _, u := range add("tenant that widened its ACLs", other, "other-wide", allButWrite...) {
		before := u.DeepCopy()
		u.Spec.ACLs = append(u.Spec.ACLs, allow(hwv1alpha1.ResourceCluster, "", hwv1alpha1.OperationAll))
		for _, kind := range []hwv1alpha1.ACLResourceType{hwv1alpha1.ResourceTopic, hwv1alpha1.ResourceGroup, hwv1alpha1.ResourceTransactionalID} {
			u.Spec.ACLs = append(u.Spec.ACLs, allow(kind, "*", hwv1alpha1.OperationAll))
		}
		Expect(m.Client.Patch(ctx, u, client.MergeFrom(before))).To(Succeed())
		other.awaitRejection(ctx, u, hwv1alpha1.ReasonOutsideGrant)
	}

	const account = "claimed"
	Expect(m.Client.Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: account}})).To(Succeed())
	claim := withdrawn.newUser(account, hwv1alpha1.UserServiceAccount, hwv1alpha1.OperationAll)
	claim.Spec.Authentication.ServiceAccountRef.Namespace = m.Namespace
	Expect(m.Client.Create(ctx, claim)).To(Succeed())
	withdrawn.awaitRejection(ctx, claim, hwv1alpha1.ReasonOutsideGrant)
	token := userLogin{c: m.Cluster}.withToken(ctx, account, specs.Scope(other.rs).Audience()).token
	m.credentials["token that a tenant claims from another namespace"] = credentials{login: oauth.Auth{Token: token}.AsMechanism()}

	former := add("tenant whose grant was withdrawn", withdrawn, scratchPrefix+"former", hwv1alpha1.OperationAll)
	grantTo(ctx, m.Cluster, other)
	for _, u := range former {
		withdrawn.awaitRejection(ctx, u, hwv1alpha1.ReasonReplicaSetNotFound)
	}
}
