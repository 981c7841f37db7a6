package session

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	authenticationv1 "k8s.io/api/authentication/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/streaming/pkg/httpstream"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
)

const (
	password   = "correct horse"
	clientPort = 9096
)

// secured is a ReplicaSet in the stage Require whose only broker is a server of the test.
type secured struct {
	*Cluster
	t  *testing.T
	ca *mtlstest.CA
	// forbidden is the name of an object that the API server does not disclose.
	forbidden string
	// revoked makes the broker reject all clients.
	revoked atomic.Bool
}

func newSecured(t *testing.T, accepted ...hwv1alpha1.AuthenticationMethod) *secured {
	rs := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: mtlstest.Scope.Namespace, Name: mtlstest.Scope.Name, UID: "set"}}
	rs.Spec.Replicas, rs.Status.TLS = 1, &hwv1alpha1.TLSStatus{Stage: hwv1alpha1.TLSRequire}
	rs.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "tls", Port: clientPort, TLS: true, Authentication: accepted}}
	s := &secured{t: t, ca: mtlstest.NewCA("cluster")}
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), batchv1.AddToScheme(scheme), hwv1alpha1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	denied := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role"))
	kube := fake.NewClientBuilder().WithScheme(scheme).WithInterceptorFuncs(interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			if key.Name == s.forbidden {
				return denied
			}
			return c.Get(ctx, key, o)
		},
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, _ ...client.CreateOption) error {
			if review, is := o.(*authenticationv1.SelfSubjectReview); is {
				review.Status.UserInfo.Username = "oidc:on call"
				return nil
			}
			return c.Create(ctx, o)
		},
		SubResourceCreate: func(_ context.Context, _ client.Client, _ string, account, o client.Object, _ ...client.SubResourceCreateOption) error {
			if account.GetName() == s.forbidden {
				return denied
			}
			request := o.(*authenticationv1.TokenRequest)
			request.Status.Token = account.GetNamespace() + "/" + account.GetName() + "@" + request.Spec.Audiences[0]
			return nil
		},
	}).Build()
	s.Cluster = &Cluster{ReplicaSet: rs, names: rs, Kube: kube}
	s.Dialer = &wire.Dialer{DialContext: s.DialContext, Secure: s.securePeer, Timeout: time.Hour}
	s.Update(rs)
	s.create(specs.CAConfigMap(rs, mtlstest.Bundle(s.ca)))
	return s
}

func (s *secured) create(o client.Object) {
	if err := s.Kube.Create(s.t.Context(), o); err != nil {
		s.t.Fatal(err)
	}
}

func (s *secured) nodeCertificate(ca *mtlstest.CA, id int32) *tls.Config {
	pair := ca.Issue(mtlstest.Request{Identity: mtlstest.Node(0), Hosts: []string{specs.Host(s.names, id)}})
	return &tls.Config{Certificates: []tls.Certificate{pair.TLS()}, ClientCAs: s.ca.Pool()}
}

// serve starts the broker. It accepts the password, the token of ServiceAccount apps/billing, or a certificate of the CA.
func (s *secured) serve(config *tls.Config) {
	server := wire.ServerConfig{Listener: wire.External, TLS: config, AuthenticationTimeout: time.Hour, Handler: wire.HandlerFunc(func(*wire.Request) {})}
	session := wire.Session{Principal: wire.Principal{Type: "User", Name: "billing"}}
	expect := func(name, part string) wire.SASLMechanism {
		return wire.SASLMechanism{Name: name, Begin: func() wire.SASLExchange {
			return func(_ context.Context, token []byte) ([]byte, *wire.Session, error) {
				if s.revoked.Load() || !strings.Contains(string(token), part) {
					return nil, nil, &wire.SASLError{Cause: errors.New("wrong credentials")}
				}
				return nil, &session, nil
			}
		}}
	}
	if s.names.Spec.DeclaredListeners()[0].Authentication[0] == hwv1alpha1.AuthenticationCertificate {
		config.ClientAuth = tls.RequireAndVerifyClientCert
		server.Session = func(net.Conn) (wire.Session, error) {
			if s.revoked.Load() {
				return wire.Session{}, errors.New("no grant")
			}
			return session, nil
		}
	} else {
		server.SASL = []wire.SASLMechanism{expect("PLAIN", "\x00billing\x00"+password), expect("OAUTHBEARER", "apps/billing@"+mtlstest.Scope.Audience())}
	}
	s.local = localAt(startServer(s.t, server))
}

// tunnel makes the broker reachable only by port forwarding.
func (s *secured) tunnel() {
	address := string(s.local.(localAt))
	s.local, s.config = nil, forwardingServer(s.t, s.names.Namespace, strconv.Itoa(clientPort), func(data, _ httpstream.Stream) {
		broker, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		go func() {
			defer broker.Close()
			_, _ = io.Copy(broker, data)
		}()
		_, _ = io.Copy(data, broker)
	})
}

// addUser creates the User billing and its Secret, and selects it.
func (s *secured) addUser(kind hwv1alpha1.UserAuthenticationType, data map[string][]byte) *hwv1alpha1.User {
	u := &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: s.names.Namespace, Name: "billing", UID: "user"}}
	u.Spec.ReplicaSetRef.Name, u.Spec.Authentication.Type, u.Status.SecretName = s.names.Name, kind, "billing-credentials"
	if kind == hwv1alpha1.UserServiceAccount {
		u.Spec.Authentication.ServiceAccountRef = &hwv1alpha1.ServiceAccountReference{Namespace: "apps", Name: "billing"}
	}
	s.create(u)
	owners := []metav1.OwnerReference{*metav1.NewControllerRef(u, hwv1alpha1.GroupVersion.WithKind("User"))}
	s.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: u.Namespace, Name: u.Status.SecretName, OwnerReferences: owners}, Data: data})
	s.flags.user = u.Name
	return u
}

func (s *secured) connect() error {
	client, err := s.Kafka(s.t.Context())
	if err == nil {
		client.Close()
	}
	return err
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error()+"\n"+Remedy(err), part) || strings.Contains(err.Error(), password) {
			t.Fatalf("got %v\n%s\nwant an error with %q", err, Remedy(err), part)
		}
	}
}

func withPassword(text string) map[string][]byte {
	return map[string][]byte{hwv1alpha1.UserKeyPassword: []byte(text)}
}

func TestEachKindOfUserLogsInThroughATunnelUntilItIsRevoked(t *testing.T) {
	for kind, method := range map[hwv1alpha1.UserAuthenticationType]hwv1alpha1.AuthenticationMethod{
		hwv1alpha1.UserPassword: hwv1alpha1.AuthenticationPlain, hwv1alpha1.UserCertificate: hwv1alpha1.AuthenticationCertificate,
		hwv1alpha1.UserServiceAccount: hwv1alpha1.AuthenticationServiceAccount,
	} {
		t.Run(string(kind), func(t *testing.T) {
			s := newSecured(t, method)
			s.serve(s.nodeCertificate(s.ca, 0))
			s.tunnel()
			data := s.ca.Issue(mtlstest.Request{}).Files(s.ca)
			data[hwv1alpha1.UserKeyPassword] = []byte(password)
			s.addUser(kind, data)
			client, err := s.Kafka(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()

			s.revoked.Store(true)
			if err := s.CheckLogin(t.Context()); err != nil {
				t.Errorf("before any login has failed: %v", err)
			}
			if _, err := client.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrApiVersionsRequest()); err == nil {
				t.Fatal("the broker accepted revoked credentials")
			}
			wantError(t, s.CheckLogin(t.Context()), "listener tls rejected", "of User billing", "kubectl describe hwu billing -n shop")
		})
	}
}

func TestCredentialsGoOnlyToTheVerifiedBroker(t *testing.T) {
	for name, certificate := range map[string]func(*secured) *tls.Config{
		"another CA":   func(s *secured) *tls.Config { return s.nodeCertificate(mtlstest.NewCA("other"), 0) },
		"another node": func(s *secured) *tls.Config { return s.nodeCertificate(s.ca, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSecured(t, hwv1alpha1.AuthenticationPlain)
			s.serve(certificate(s))
			s.addUser(hwv1alpha1.UserPassword, withPassword(password))
			wantError(t, s.connect(), "the certificate of listener tls is not trusted")
		})
	}
}

func TestASecretThatTheUserDoesNotOwnIsNotSent(t *testing.T) {
	s := newSecured(t, hwv1alpha1.AuthenticationPlain)
	u := s.addUser(hwv1alpha1.UserPassword, nil)
	s.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: u.Namespace, Name: "database"}, Data: withPassword(password)})
	u.Status.SecretName = "database"
	if err := s.Kube.Update(t.Context(), u); err != nil {
		t.Fatal(err)
	}
	wantError(t, s.connect(), "User billing does not own Secret database")
}

func TestAMissingPermissionComesWithTheCommandsThatGrantIt(t *testing.T) {
	s := newSecured(t, hwv1alpha1.AuthenticationPlain)
	s.addUser(hwv1alpha1.UserPassword, nil)
	s.forbidden = "billing-credentials"
	wantError(t, s.connect(), "reading the credentials of User billing is forbidden", "--verb=get --resource=secrets --resource-name=billing-credentials\n")

	s.forbidden = "logs-viewer-tls"
	_, err := s.Metadata(t.Context())
	wantError(t, err, `
  kubectl -n shop create role logs-viewer-tls-secret --verb=get --resource=secrets --resource-name=logs-viewer-tls
  kubectl -n shop create rolebinding logs-viewer-tls-secret --role=logs-viewer-tls-secret '--user=oidc:on call'
`)
	wantError(t, s.Views(t.Context(), []int32{0}, nil)[0].Err, "get on secrets named logs-viewer-tls")

	s = newSecured(t, hwv1alpha1.AuthenticationServiceAccount)
	s.serve(s.nodeCertificate(s.ca, 0))
	s.addUser(hwv1alpha1.UserServiceAccount, nil)
	if s.connector, err = s.newConnector(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.forbidden = "billing"
	wantError(t, s.connect(), "kubectl -n apps create role billing-serviceaccount --verb=create --resource=serviceaccounts/token --resource-name=billing\n")
}

func TestAPropertiesFileSuppliesTheCredentials(t *testing.T) {
	dir := t.TempDir()
	write := func(name, content string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	const plain = "sasl.mechanism=PLAIN\nsasl.username=billing\nsasl.password="
	token := "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file://" + write("token", "apps/billing@"+mtlstest.Scope.Audience()+"\n")
	for properties, want := range map[string]string{
		plain + password: "", token: "", plain + "wrong": "rejected the credentials of " + dir,
		plain + password + "\nssl.truststore.location=" + write("ca.crt", string(mtlstest.Bundle(mtlstest.NewCA("other")))): "is not trusted",
	} {
		s := newSecured(t, hwv1alpha1.AuthenticationPlain, hwv1alpha1.AuthenticationServiceAccount)
		s.serve(s.nodeCertificate(s.ca, 0))
		s.flags.commandConfig = write("client.properties", "bootstrap.servers=ignored.invalid:1\nsecurity.protocol=SASL_SSL\n"+properties)
		if err := s.connect(); want != "" {
			wantError(t, err, want)
		} else if err != nil {
			t.Errorf("%s: %v", properties, err)
		}
	}
	c, err := fileCredentials(write("client.properties", "bootstrap.servers=ignored.invalid:1\nsecurity.protocol=SASL_SSL\n"+token))
	if err != nil || !slices.Contains(c.methods, hwv1alpha1.AuthenticationOIDC) || c.mechanisms[hwv1alpha1.AuthenticationOIDC] == nil {
		t.Errorf("a token is not offered to an OIDC listener: %v", err)
	}
}

func TestTheAddressesOfAnExternalListenerLeadToPods(t *testing.T) {
	s := newSecured(t)
	s.create(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: s.names.Namespace, Name: "logs-2", Annotations: map[string]string{specs.AdvertisedAnnotation(clientPort): "b2.example.com:443"},
		Labels:          labels.Merge(specs.AllNodesSelector(s.names), map[string]string{specs.LabelNodeID: "2"}),
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(s.names, hwv1alpha1.GroupVersion.WithKind("ReplicaSet"))},
	}})
	pod := s.Address(2, clientPort)
	for ownCertificate, want := range map[bool]string{false: pod, true: "b2.example.com:443"} {
		k := &connector{cluster: s.Cluster, listener: listener{name: "outside", port: clientPort, external: true, ownCertificate: ownCertificate}}
		for _, address := range []string{pod, "b2.example.com:443"} {
			if target, certified, err := k.route(t.Context(), address); target != pod || certified != want {
				t.Errorf("%s leads to %q with a certificate for %q, %v; want %q", address, target, certified, err, want)
			}
		}
		_, _, err := k.route(t.Context(), "other.example.com:443")
		wantError(t, err, "no pod of ReplicaSet logs has the address")
	}
}

func TestViewsUseTheViewerCertificateAndVerifyTheNode(t *testing.T) {
	s := newSecured(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if holder := r.TLS.PeerCertificates[0].URIs[0].String(); holder != mtlstest.Viewer.String() {
			t.Errorf("the client is %s", holder)
		}
		_, _ = w.Write([]byte("{}"))
	}))
	server.TLS = s.nodeCertificate(s.ca, 0)
	server.TLS.ClientAuth, server.Config.ErrorLog = tls.RequireAndVerifyClientCert, log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	s.local = localAt(server.Listener.Addr().String())
	wantError(t, s.Views(t.Context(), []int32{0}, nil)[0].Err, "not found", "CertificatesValid")

	s.create(specs.CertificateSecret(s.names, "logs-viewer-tls", s.ca.Issue(mtlstest.Request{Identity: mtlstest.Viewer}).Files(s.ca)))
	views := s.Views(t.Context(), []int32{0, 1}, nil)
	if views[0].Err != nil {
		t.Error(views[0].Err)
	}
	wantError(t, views[1].Err, "not logs-1.")
}

func TestPeersAreReachedInAWayThatEveryPodAccepts(t *testing.T) {
	for stage, want := range map[hwv1alpha1.TLSStage]bool{hwv1alpha1.TLSOff: false, hwv1alpha1.TLSAccept: false, hwv1alpha1.TLSPrefer: true, hwv1alpha1.TLSRequire: true} {
		rs := replicaSet("logs")
		if rs.Status.TLS = (&hwv1alpha1.TLSStatus{Stage: stage}); peersUseTLS(rs) != want {
			t.Errorf("in stage %s, TLS is %t", stage, !want)
		}
	}
	rs := replicaSet("logs")
	if !peersUseTLS(rs) {
		t.Error("a new cluster is reached in plaintext")
	}
	if rs.Status.Conditions = []metav1.Condition{{}}; peersUseTLS(rs) {
		t.Error("a running cluster is reached with TLS before its migration has begun")
	}
}
