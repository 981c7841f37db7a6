package session

import (
	"errors"
	"io"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
)

const tenantNamespace = "apps"

// addTenantUser creates a User of the tenant for a ReplicaSet.
func (s *secured) addTenantUser(name, replicaSet string, kind hwv1alpha1.UserAuthenticationType) *hwv1alpha1.User {
	u := &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: tenantNamespace, Name: name, UID: "user"}}
	u.Spec.ReplicaSetRef = hwv1alpha1.ReplicaSetReference{Namespace: s.names.Namespace, Name: replicaSet}
	u.Spec.Authentication.Type, u.Status.SecretName, u.Status.Listener = kind, name, "tls"
	if kind == hwv1alpha1.UserServiceAccount {
		u.Spec.Authentication.ServiceAccountRef = &hwv1alpha1.ServiceAccountReference{Name: "billing"}
	}
	s.create(u)
	return u
}

// newTenant returns a cluster as the tenant sees it, whose only User has a Secret like the operator's.
func newTenant(t *testing.T, kind hwv1alpha1.UserAuthenticationType, method hwv1alpha1.AuthenticationMethod, mechanism string) *secured {
	s := newSecured(t, method)
	config := s.nodeCertificate(s.ca, 0)
	config.Certificates[0] = s.ca.Issue(mtlstest.Request{Identity: mtlstest.Node(0), Hosts: []string{specs.BootstrapHost(s.names)}}).TLS()
	s.serve(config)
	u := s.addTenantUser("billing", s.names.Name, kind)
	secret := specs.CertificateSecret(s.names, u.Name, s.ca.Issue(mtlstest.Request{}).Files(s.ca))
	secret.Namespace, secret.OwnerReferences = u.Namespace, []metav1.OwnerReference{*metav1.NewControllerRef(u, hwv1alpha1.GroupVersion.WithKind("User"))}
	secret.Data[hwv1alpha1.UserKeyPassword], secret.Data[hwv1alpha1.UserKeySASLMechanism] = []byte(password), []byte(mechanism)
	secret.Data[hwv1alpha1.UserKeyBootstrapServers] = []byte(specs.ListenerBootstrapAddress(s.names, clientPort))
	s.create(secret)

	s.forbidden = specs.CAConfigMapName(s.names)
	rs := StandIn(s.names.Key(), tenantNamespace)
	s.Cluster = &Cluster{ReplicaSet: rs, names: rs, Kube: s.Kube, local: s.local, notices: io.Discard, Dialer: &wire.Dialer{Timeout: s.Dialer.Timeout}}
	return s
}

func TestEachKindOfUserLogsInWithOnlyTheTenantsObjects(t *testing.T) {
	for _, c := range []struct {
		kind      hwv1alpha1.UserAuthenticationType
		method    hwv1alpha1.AuthenticationMethod
		mechanism string
	}{
		{hwv1alpha1.UserPassword, hwv1alpha1.AuthenticationPlain, "PLAIN"},
		{hwv1alpha1.UserCertificate, hwv1alpha1.AuthenticationCertificate, ""},
		{hwv1alpha1.UserServiceAccount, hwv1alpha1.AuthenticationServiceAccount, "OAUTHBEARER"},
	} {
		s := newTenant(t, c.kind, c.method, c.mechanism)
		if err := s.connect(); err != nil {
			t.Errorf("%s: %v", c.kind, err)
		}
		if names := s.ListenerNames(); len(names) != 1 || names["CLIENT_9096"] != "tls" {
			t.Errorf("%s: the listeners are %v", c.kind, names)
		}
		if _, err := s.Metadata(t.Context()); !errors.As(err, new(*TenantError)) {
			t.Errorf("%s: reading the metadata log: %v", c.kind, err)
		}
	}
}

func TestFindingATenantsReplicaSet(t *testing.T) {
	s := newSecured(t)
	find := func(replicaSet, user string) error {
		return findTenancy(t.Context(), s.Kube, tenantNamespace, replicaSet, user)
	}
	if err := find("", ""); err != nil {
		t.Errorf("an empty namespace: %v", err)
	}
	s.addTenantUser("first", "logs", hwv1alpha1.UserPassword)
	wantError(t, find("", ""), "is a tenant of ReplicaSet shop/logs")
	s.addTenantUser("second", "events", hwv1alpha1.UserPassword)
	wantError(t, find("", ""), "[shop/logs shop/events]; choose one")
	wantError(t, find("events", ""), "is a tenant of ReplicaSet shop/events")
	wantError(t, find("", "apps/second"), "is a tenant of ReplicaSet shop/events")
	if err := find("mistyped", ""); err != nil {
		t.Errorf("a ReplicaSet that nothing references: %v", err)
	}
}

func TestARemoteClusterCannotDirectATenantToThisMachine(t *testing.T) {
	for address, allowed := range map[string]bool{
		"10.1.4.7:9096": true, "[2001:db8::1]:443": true,
		"127.0.0.1:22": false, "[::1]:22": false, "[::ffff:127.0.0.1]:22": false, "0.0.0.0:22": false, "169.254.0.1:80": false,
	} {
		if err := rejectThisMachine("tcp", address, nil); (err == nil) != allowed {
			t.Errorf("%s: %v", address, err)
		}
	}
}
