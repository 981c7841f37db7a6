package security

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// userLogin is what a client has: the files of a User's Secret, and for a ServiceAccount a token.
type userLogin struct {
	c     *fw.Cluster
	files map[string]string
	token string
}

func loginFrom(ctx context.Context, c *fw.Cluster, secret string) userLogin {
	GinkgoHelper()
	l := userLogin{c: c, files: map[string]string{}}
	for key, value := range readSecret(ctx, c, secret).Data {
		l.files[key] = string(value)
	}
	return l
}

// withToken requests a token for a ServiceAccount, as the kubelet does for a projected volume.
func (l userLogin) withToken(ctx context.Context, account, audience string) userLogin {
	GinkgoHelper()
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{Audiences: []string{audience}}}
	sa := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: l.c.Namespace, Name: account}}
	Expect(l.c.Client.SubResource("token").Create(ctx, sa, request)).To(Succeed())
	l.token = request.Status.Token
	return l
}

// bootstrap returns the host of the bootstrap Service and the address behind it. The local backend has no DNS.
func (l userLogin) bootstrap(ctx context.Context) (host, address string) {
	GinkgoHelper()
	host, port, err := net.SplitHostPort(l.files[hwv1alpha1.UserKeyBootstrapServers])
	Expect(err).NotTo(HaveOccurred())
	return host, fw.Must(l.c.Local.Address(ctx, 0, specs.ListenerPortName(int32(fw.Must(strconv.Atoi(port))))))
}

// mount writes the files to a directory.
func (l userLogin) mount() string {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	for name, content := range l.files {
		Expect(os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600)).To(Succeed())
	}
	return dir
}

func (l userLogin) mechanism() sasl.Mechanism {
	user, password := l.files[hwv1alpha1.UserKeyUsername], l.files[hwv1alpha1.UserKeyPassword]
	return map[string]sasl.Mechanism{
		"SCRAM-SHA-512": scram.Auth{User: user, Pass: password}.AsSha512Mechanism(),
		"SCRAM-SHA-256": scram.Auth{User: user, Pass: password}.AsSha256Mechanism(),
		"PLAIN":         plain.Auth{User: user, Pass: password}.AsMechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: l.token}.AsMechanism(),
	}[l.files[hwv1alpha1.UserKeySASLMechanism]]
}

// client returns a client that is closed after the spec.
func (l userLogin) client(ctx context.Context, options ...kgo.Opt) *kgo.Client {
	GinkgoHelper()
	host, seed := l.bootstrap(ctx)
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: host, MinVersion: tls.VersionTLS12}
	Expect(config.RootCAs.AppendCertsFromPEM([]byte(l.files[hwv1alpha1.UserKeyCA]))).To(BeTrue())
	if certificate := l.files[hwv1alpha1.UserKeyCertificate]; certificate != "" {
		config.Certificates = []tls.Certificate{fw.Must(tls.X509KeyPair([]byte(certificate), []byte(l.files[hwv1alpha1.UserKeyPrivateKey])))}
	}
	options = append(options, kgo.SeedBrokers(seed), kgo.DialTLSConfig(config), kgo.RequestRetries(1))
	if mechanism := l.mechanism(); mechanism != nil {
		options = append(options, kgo.SASL(mechanism))
	}
	cl := fw.Must(kgo.NewClient(options...))
	DeferCleanup(cl.Close)
	return cl
}

// ping sends a request that needs no ACL to the client's first broker, on the connection that it already has, if any.
func ping(ctx context.Context, cl *kgo.Client) error {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{}
	_, err := cl.SeedBrokers()[0].Request(ctx, request)
	return err
}

// connects authenticates on a new connection.
func (l userLogin) connects(ctx context.Context) error {
	cl := l.client(ctx)
	defer cl.Close()
	return ping(ctx, cl)
}

// produces writes one record with a new client.
func (l userLogin) produces(ctx context.Context, value string) error {
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(10))
	defer cancel()
	cl := l.client(ctx, kgo.UnknownTopicRetries(0))
	defer cl.Close()
	return cl.ProduceSync(ctx, &kgo.Record{Topic: fw.Topic, Value: []byte(value)}).FirstErr()
}

// expectRoundTrip produces a record and consumes it in a group.
func (l userLogin) expectRoundTrip(ctx context.Context) {
	GinkgoHelper()
	value := fmt.Sprintf("app-%x", rand.Uint64())
	// The brokers apply the ACLs shortly after the operator sees them.
	Eventually(ctx, l.produces).WithArguments(value).Should(Succeed())
	consumer := l.client(ctx, kgo.ConsumeTopics(fw.Topic), kgo.ConsumerGroup(value))
	defer consumer.Close()
	Eventually(ctx, func(ctx context.Context) []*kgo.Record {
		ctx, cancel := context.WithTimeout(ctx, fw.Seconds(1))
		defer cancel()
		return consumer.PollFetches(ctx).Records()
	}).Within(fw.Seconds(60)).Should(ContainElement(HaveField("Value", []byte(value))))
}
