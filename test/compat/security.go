package main

import (
	"crypto/rand"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/tokentest"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/test/nodes"
)

// The SASL mechanisms.
const (
	scram512    = "SCRAM-SHA-512"
	scram256    = "SCRAM-SHA-256"
	plain       = "PLAIN"
	oauthBearer = "OAUTHBEARER"
)

// The application of the secured suites has one name for each kind of credential.
const (
	passwordUser    = "app"
	certificateUser = "CN=app"
	tokenUser       = "system:serviceaccount:shop:app"
)

// security describes a cluster that enforces ACLs and has 2 more listeners with TLS: one for SASL and one for client
// certificates. The plaintext listener remains for the checks, whose principal User:ANONYMOUS is a super user.
type security struct {
	dir                         string
	password, token             string
	saslSeeds, certificateSeeds []string
}

// The files in a security's directory.
const (
	caFile       = "ca.pem"
	clientCAFile = "client-ca.pem"
	clientFile   = "client.pem" // key and certificate, like serverFile
	serverFile   = "server.pem"
	keysFile     = "keys.json"
	tokenFile    = "token"
	providerFile = "provider.json" // exists only once a suite has an OIDC provider
)

func (s *security) path(file string) string { return filepath.Join(s.dir, file) }

// providerKeys is where the i-th node keeps the keys of the OIDC provider.
func (s *security) providerKeys(i int) string { return s.path(fmt.Sprintf("provider-keys-%d.json", i)) }

// newSecurity generates the credentials of a cluster on a host.
func newSecurity(dir string, ca *mtlstest.CA, host string) (*security, error) {
	s := &security{dir: filepath.Join(dir, "credentials"), password: rand.Text()}
	issuer := tokentest.NewIssuer("1")
	s.token = issuer.Sign(tokentest.Claims(tokenUser, mtlstest.Scope.Audience(), time.Now()))
	clientCA := mtlstest.NewCA("clients")
	client := clientCA.Issue(mtlstest.Request{Subject: pkix.Name{CommonName: passwordUser}})
	server := ca.Issue(mtlstest.Request{Subject: pkix.Name{CommonName: "broker"}, Hosts: []string{host}})
	err := os.MkdirAll(s.dir, 0o700)
	for file, content := range map[string][]byte{
		caFile: mtlstest.Bundle(ca), clientCAFile: mtlstest.Bundle(clientCA), keysFile: tokentest.KeyFile(issuer), tokenFile: []byte(s.token),
		clientFile: slices.Concat(client.KeyPEM, client.CertificatePEM), serverFile: slices.Concat(server.KeyPEM, server.CertificatePEM),
	} {
		err = errors.Join(err, os.WriteFile(s.path(file), content, 0o600))
	}
	return s, err
}

// secureNode configures the i-th Highwater node. It uses its own certificate on the listeners.
func (s *security) secureNode(i int, n *nodes.Node) error {
	sasl, saslErr := n.AddListener("CLIENT_1", "tls=true",
		"mechanism="+scram512, "mechanism="+scram256, "mechanism="+plain, "mechanism="+oauthBearer,
		"oidc-file="+s.path(providerFile), "oidc-keys-file="+s.providerKeys(i))
	certificate, certificateErr := n.AddListener("CLIENT_2", "tls=true", "client-certificates=true")
	s.saslSeeds, s.certificateSeeds = append(s.saslSeeds, sasl), append(s.certificateSeeds, certificate)
	n.Extra.Flags = append(n.Extra.Flags, "--service-account-keys="+s.path(keysFile))
	clientCA, err := os.ReadFile(s.path(clientCAFile))
	n.Extra.TLSFiles = map[string][]byte{mtls.ListenerClientCAFile("CLIENT_2"): clientCA, mtls.ListenerExternalCAFile("CLIENT_2"): clientCA}
	return errors.Join(saslErr, certificateErr, err)
}

// secureKafka configures Kafka like secureNode.
func (s *security) secureKafka(o *kafkacluster.Options) {
	const modules = "org.apache.kafka.common.security."
	o.Listeners = append(o.Listeners, "SASL_SSL", "SSL")
	o.Env = []string{s.javaEnvironment()}
	o.Properties += kafkacluster.Authorizer + strings.Join([]string{
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + s.path(serverFile),
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + s.path(clientCAFile),
		"listener.name.ssl.ssl.client.auth=required",
		"sasl.enabled.mechanisms=" + strings.Join([]string{scram512, scram256, plain, oauthBearer}, ","),
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=" + modules + "scram.ScramLoginModule required;",
		"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=" + modules + "scram.ScramLoginModule required;",
		fmt.Sprintf("listener.name.sasl_ssl.plain.sasl.jaas.config=%splain.PlainLoginModule required user_%s=%q;", modules, passwordUser, s.password),
		"listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=" + modules + `oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="unused";`,
		"listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class=" + modules + "oauthbearer.OAuthBearerValidatorCallbackHandler",
		"sasl.oauthbearer.jwks.endpoint.url=file:" + s.path(keysFile),
		"sasl.oauthbearer.expected.audience=" + mtlstest.Scope.Audience(),
	}, "\n") + "\n"
}

// javaEnvironment lets Kafka's classes read the token and its keys.
func (s *security) javaEnvironment() string {
	return fmt.Sprintf("JAVA_TOOL_OPTIONS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:%s,file:%s", s.path(tokenFile), s.path(keysFile))
}
