package security

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"strings"
	"time"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/pkg/identity"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// Each of these Users has a password. A second User, whose name ends in certificateSuffix, has a certificate and the
// same ACLs.
const (
	superUser         = "root"
	powerlessUser     = "powerless"
	certificateSuffix = ".cert"
)

// tokenUser is the name of a ServiceAccount and of its User, which has no ACL.
const tokenUser = "workload"

// credentials are what a principal presents. Nil fields present nothing.
type credentials struct {
	plaintext bool
	// peer is the certificate for the peer and HTTP ports, and client that for the client listeners.
	peer, client *tls.Certificate
	login        sasl.Mechanism
}

func (u aclUser) acls() (acls []hwv1alpha1.ACLRule) {
	rule := func(p permission, effect hwv1alpha1.ACLPermission) hwv1alpha1.ACLRule {
		resource := hwv1alpha1.ACLResource{Type: p.resource}
		if p.resource != hwv1alpha1.ResourceCluster {
			resource.Name, resource.PatternType = scratchPrefix, hwv1alpha1.PatternPrefixed
		}
		return hwv1alpha1.ACLRule{Resource: resource, Operations: []hwv1alpha1.ACLOperation{p.operation}, Permission: effect}
	}
	effect := hwv1alpha1.PermissionAllow
	if u.allBut {
		// All on the cluster would include Delete, with which Kafka's controller deletes any topic.
		for _, p := range []permission{
			onTopic("All"), onGroup("All"), onTransaction("All"),
			onCluster("Create"), onCluster("Alter"), onCluster("AlterConfigs"), onCluster("ClusterAction"), onCluster("IdempotentWrite"),
		} {
			acls = append(acls, rule(p, hwv1alpha1.PermissionAllow))
		}
		effect = hwv1alpha1.PermissionDeny
	}
	for _, p := range u.permissions {
		acls = append(acls, rule(p, effect))
	}
	return acls
}

// createUsers has the operator create the Users of all rules, and returns their credentials by name.
func (m *matrix) createUsers(ctx context.Context) map[string]credentials {
	acls := map[string][]hwv1alpha1.ACLRule{superUser: nil, powerlessUser: nil}
	for _, r := range apiRules {
		for _, u := range r.clients.users() {
			acls[u.name()] = u.acls()
		}
	}
	rs := m.ReplicaSet(ctx)
	workload := highwatertest.NewUser(rs, tokenUser)
	workload.Spec.Authentication = hwv1alpha1.UserAuthentication{
		Type: hwv1alpha1.UserServiceAccount, ServiceAccountRef: &hwv1alpha1.ServiceAccountReference{Name: tokenUser},
	}
	Expect(m.Client.Create(ctx, &corev1.ServiceAccount{ObjectMeta: workload.ObjectMeta})).To(Succeed())
	users := []*hwv1alpha1.User{workload}
	for name, rules := range acls {
		withPassword, withCertificate := highwatertest.NewUser(rs, name), highwatertest.NewUser(rs, name+certificateSuffix)
		withPassword.Spec.ACLs, withCertificate.Spec.ACLs = rules, rules
		withCertificate.Spec.Authentication.Type = hwv1alpha1.UserCertificate
		users = append(users, withPassword, withCertificate)
	}
	for _, u := range users {
		Expect(m.Client.Create(ctx, u)).To(Succeed())
	}
	for _, u := range users {
		Expect(m.Local.WaitFor(ctx, u, fw.HaveTrue(hwv1alpha1.UserReady))).To(Succeed())
	}
	created := map[string]credentials{}
	for name := range acls {
		user := presenting(m.certificate(ctx, name+certificateSuffix))
		user.login = scram.Auth{User: name, Pass: m.password(ctx, name)}.AsSha512Mechanism()
		created[name] = user
	}
	return created
}

func presenting(certificate *tls.Certificate) credentials {
	return credentials{peer: certificate, client: certificate}
}

func (m *matrix) password(ctx context.Context, user string) string {
	return string(readSecret(ctx, m.Cluster, user).Data[hwv1alpha1.UserKeyPassword])
}

func (m *matrix) certificate(ctx context.Context, secret string) *tls.Certificate {
	data := readSecret(ctx, m.Cluster, secret).Data
	return new(fw.Must(tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])))
}

// reissue signs a changed copy of a certificate for a new key.
func reissue(original *tls.Certificate, ca *pki.Authority, change func(*x509.Certificate)) *tls.Certificate {
	key := fw.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := *original.Leaf
	template.SerialNumber, template.PublicKey = nil, nil
	change(&template)
	der := fw.Must(x509.CreateCertificate(rand.Reader, &template, ca.Certificate(), key.Public(), ca.Key()))
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

func changeIdentity(change func(*identity.Identity)) func(*x509.Certificate) {
	return func(c *x509.Certificate) {
		id := fw.Must(identity.Of(c))
		change(&id)
		c.URIs = []*url.URL{id.URI()}
	}
}

// addPrincipals adds the credentials of principalRules to those of the Users.
func (m *matrix) addPrincipals(ctx context.Context) {
	rs := m.ReplicaSet(ctx)
	authority := func(secret string) *pki.Authority {
		return fw.Must(pki.ParseAuthority(readSecret(ctx, m.Cluster, secret).Data))
	}
	clusterCA, clientsCA := authority(specs.ClusterCASecretName(rs)), authority(specs.ClientsCASecretName(rs))
	wrongCA := fw.Must(pki.NewAuthority(time.Now(), "wrong", time.Hour))
	node, root := m.certificate(ctx, specs.NodeSecretName(rs, m.sender)), m.credentials[superUser]
	flawed := func(forPeers, forClients *pki.Authority, flaw func(*x509.Certificate)) credentials {
		return credentials{peer: reissue(node, forPeers, flaw), client: reissue(root.client, forClients, flaw)}
	}
	unchanged := func(*x509.Certificate) {}

	// These 2 are reissued as well, which shows that only its flaw invalidates another certificate.
	m.credentials["named node"] = presenting(reissue(node, clusterCA, unchanged))
	sound := presenting(reissue(root.client, clientsCA, unchanged))
	sound.login = root.login
	m.credentials["super user"] = sound

	m.credentials["anonymous, plaintext"] = credentials{plaintext: true}
	m.credentials["anonymous, TLS"] = credentials{}
	m.credentials["wrong CA"] = flawed(wrongCA, wrongCA, unchanged)
	m.credentials["cluster and clients CA swapped"] = flawed(clientsCA, clusterCA, unchanged)
	m.credentials["expired"] = flawed(clusterCA, clientsCA, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Second) })
	m.credentials["another ReplicaSet"] = flawed(clusterCA, clientsCA, changeIdentity(func(id *identity.Identity) { id.Scope.Name += "-2" }))
	m.credentials["no identity"] = flawed(clusterCA, clientsCA, func(c *x509.Certificate) { c.URIs = nil })
	m.credentials["withdrawn certificate"] = presenting(reissue(root.client, clientsCA, changeIdentity(func(id *identity.Identity) { id.Credential += "0" })))
	m.credentials["user without ACL"] = m.credentials[powerlessUser]
	m.credentials["other node"] = presenting(m.certificate(ctx, specs.NodeSecretName(rs, m.broker)))
	m.credentials["operator"] = presenting(m.certificate(ctx, specs.OperatorSecretName(rs)))
	m.credentials["viewer"] = presenting(m.certificate(ctx, specs.ViewerSecretName(rs)))

	wrongPassword := rand.Text()
	token := userLogin{c: m.Cluster}.withToken(ctx, tokenUser, specs.Scope(rs).Audience()).token
	wrongToken := userLogin{c: m.Cluster}.withToken(ctx, tokenUser, "another").token
	m.credentials["wrong password, SCRAM"] = credentials{login: scram.Auth{User: superUser, Pass: wrongPassword}.AsSha512Mechanism()}
	m.credentials["wrong password, PLAIN"] = credentials{login: plain.Auth{User: superUser, Pass: wrongPassword}.AsMechanism()}
	m.credentials["PLAIN without ACL"] = credentials{login: plain.Auth{User: powerlessUser, Pass: m.password(ctx, powerlessUser)}.AsMechanism()}
	m.credentials["token for another audience"] = credentials{login: oauth.Auth{Token: wrongToken}.AsMechanism()}
	m.credentials["token without ACL"] = credentials{login: oauth.Auth{Token: token}.AsMechanism()}
	// A token's header and claims are no secret.
	signature := func(token string) []byte { return []byte(token[strings.LastIndex(token, ".")+1:]) }
	m.presented = map[string][]byte{
		"the wrong password": []byte(wrongPassword), "the salted password": saltedPassword,
		"the token": signature(token), "the token for another audience": signature(wrongToken),
	}
}
