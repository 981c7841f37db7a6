package session

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/clientconfig"
)

// tokenSeconds is the shortest lifetime that the API server grants. Each connection requests its own token.
const tokenSeconds = 600

// clientFlags select the principal and the listener of a Kafka client.
type clientFlags struct {
	user, listener, commandConfig string
	// tenantsOnly is set by BindTenant.
	tenantsOnly bool
}

// BindClient is Bind for a command that calls Cluster.Kafka. Its --user replaces kubectl's.
func (s *Session) BindClient(cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.StringVar(&s.clientFlags.user, "user", "", "act as this User object (NAME, or NAMESPACE/NAME for a tenant's), with the credentials in its Secret or a token of its ServiceAccount (default: REPLICASET-admin unless the cluster is open, or in a tenant's namespace its only User)")
	flags.StringVar(&s.clientFlags.commandConfig, "command-config", "", "Kafka client properties file with the TLS and SASL settings, instead of --user")
	flags.StringVar(&s.clientFlags.listener, "listener", "", "listener to connect to (default: the first that accepts the credentials)")
	cmd.MarkFlagsMutuallyExclusive("user", "command-config")
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("user", s.CompleteUsers()))
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("listener", s.Complete(func(ctx context.Context) (names []string, err error) {
		rs, err := s.ReplicaSet(ctx, "")
		if err != nil {
			return nil, err
		}
		for _, l := range listenersOf(rs) {
			names = append(names, l.name)
		}
		return names, nil
	})))
	return s.Bind(cmd)
}

// BindTenant is BindClient for a command that needs a Kafka client only as a tenant. Its --user is still kubectl's if the
// kubeconfig has a user with that name.
func (s *Session) BindTenant(cmd *cobra.Command) *cobra.Command {
	cmd.PreRun = func(*cobra.Command, []string) {
		s.clientFlags.tenantsOnly = true
		if s.clientFlags.user == "" {
			return
		}
		rules := clientcmd.NewDefaultClientConfigLoadingRules()
		rules.ExplicitPath = *s.kube.KubeConfig
		if config, err := rules.Load(); err == nil && config.AuthInfos[s.clientFlags.user] != nil {
			*s.kube.AuthInfoName, s.clientFlags.user = s.clientFlags.user, ""
		}
	}
	s.BindClient(cmd)
	cmd.Flag("user").Usage = "in a tenant's namespace, the User object to act as (default: its only one); or a user of the kubeconfig"
	cmd.Flag("command-config").Usage = "in a tenant's namespace, a Kafka client properties file to use instead of --user"
	cmd.Flag("listener").Hidden = true // A tenant has no choice.
	return cmd
}

// HasTenantFlags reports whether a flag of BindTenant is set. A command that does not act as a tenant must reject it.
func (s *Session) HasTenantFlags() bool {
	return s.clientFlags.tenantsOnly && s.clientFlags != clientFlags{tenantsOnly: true}
}

// ClientArgs returns the flags that select the same principal as this invocation's.
func (s *Session) ClientArgs() []string {
	return givenFlags("--user", s.clientFlags.user, "--command-config", s.clientFlags.commandConfig)
}

// credentials are what a Kafka client presents. The zero value is an anonymous client.
type credentials struct {
	abilities
	// source names the origin in messages.
	source string
	// user is nil unless the credentials are those of a User.
	user *hwv1alpha1.User

	mechanisms   map[hwv1alpha1.AuthenticationMethod]sasl.Mechanism
	certificates []tls.Certificate
	// roots verifies the brokers on the listener rootsFor, or on all if that is empty. It may be nil.
	roots    *x509.CertPool
	rootsFor string

	endpoint endpoint
}

func (f clientFlags) load(ctx context.Context, kube client.Client, rs *resolved.ReplicaSet) (*credentials, error) {
	switch {
	case f.user != "":
		return userCredentials(ctx, kube, rs, f.user)
	case f.commandConfig != "":
		return fileCredentials(f.commandConfig)
	case TenantOf(rs) != "":
		return tenantCredentials(ctx, kube, rs)
	case needsLogin(rs, f.listener):
		return adminCredentials(ctx, kube, rs)
	}
	return &credentials{}, nil
}

var methodOfMechanism = map[string]hwv1alpha1.AuthenticationMethod{
	"SCRAM-SHA-512": hwv1alpha1.AuthenticationScramSHA512,
	"SCRAM-SHA-256": hwv1alpha1.AuthenticationScramSHA256,
	"PLAIN":         hwv1alpha1.AuthenticationPlain,
	"OAUTHBEARER":   hwv1alpha1.AuthenticationServiceAccount,
}

// offer adds SASL mechanisms in order of preference.
func (c *credentials) offer(mechanisms ...sasl.Mechanism) {
	c.mechanisms = map[hwv1alpha1.AuthenticationMethod]sasl.Mechanism{}
	for _, mechanism := range mechanisms {
		method := methodOfMechanism[mechanism.Name()]
		c.methods, c.mechanisms[method] = append(c.methods, method), mechanism
	}
}

func (c *credentials) present(certificates ...tls.Certificate) {
	c.methods, c.certificates = []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate}, certificates
}

// fileCredentials reads a properties file. Only a tenant uses its bootstrap.servers.
func fileCredentials(path string) (*credentials, error) {
	config, err := clientconfig.Load(path)
	if err != nil {
		return nil, err
	}
	c := &credentials{source: path, abilities: abilities{tls: new(config.TLS != nil)}, endpoint: endpoint{bootstrap: config.BootstrapServers, tls: config.TLS != nil}}
	if config.TLS != nil {
		c.roots = config.TLS.RootCAs
	}
	if config.SASL != nil {
		c.offer(config.SASL)
		if token := c.mechanisms[hwv1alpha1.AuthenticationServiceAccount]; token != nil { // The file does not name the token's issuer.
			c.methods, c.mechanisms[hwv1alpha1.AuthenticationOIDC] = append(c.methods, hwv1alpha1.AuthenticationOIDC), token
		}
	} else if config.TLS != nil && len(config.TLS.Certificates) > 0 {
		c.present(config.TLS.Certificates...)
	}
	return c, nil
}

func userCredentials(ctx context.Context, kube client.Client, rs *resolved.ReplicaSet, name string) (*credentials, error) {
	u, key := &hwv1alpha1.User{}, UserKey(rs, name)
	if err := kube.Get(ctx, key, u); apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("namespace %s has no User %q; list them with kubectl get hwu -n %[1]s. To select a kubeconfig user, pass --context", key.Namespace, key.Name)
	} else if err != nil {
		return nil, fmt.Errorf("read User %s: %w", name, explainMissingCRD(err))
	}
	c := &credentials{source: "User " + name, user: u}
	switch auth := u.Spec.Authentication; {
	case u.ReplicaSetKey().Namespace != rs.Namespace:
		return nil, Usagef("--user=%s belongs to ReplicaSet %s; pass --namespace=%s --user=%s", name, u.ReplicaSetKey(), u.ReplicaSetKey().Namespace, key)
	case u.Spec.ReplicaSetRef.Name != rs.Name:
		return nil, Usagef("--user=%s belongs to ReplicaSet %s, not to %s", name, u.Spec.ReplicaSetRef.Name, rs.Name)
	case auth.Type == hwv1alpha1.UserExternal:
		return nil, Usagef("--user=%s has the type External, so the operator has no credentials for it; pass them with --command-config", name)
	case auth.ServiceAccountRef != nil:
		account := client.ObjectKey{Namespace: cmp.Or(auth.ServiceAccountRef.Namespace, u.Namespace), Name: string(auth.ServiceAccountRef.Name)}
		if key.Namespace != rs.Namespace && account.Namespace != key.Namespace { // The caller's permissions must not lend it that token.
			return nil, Usagef("--user=%s names a ServiceAccount of another namespace, which a tenant may not; %s", name, c.describeUser())
		}
		c.offer(oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
			token, err := requestToken(ctx, kube, account, specs.Scope(rs).Audience())
			return oauth.Auth{Token: token}, err
		}))
		if TenantOf(rs) == "" {
			return c, nil
		}
	}
	secret, err := c.readSecret(ctx, kube)
	if err != nil || u.Spec.Authentication.ServiceAccountRef != nil {
		return c, err
	}
	return c, c.takeFrom(secret)
}

// readSecret reads the User's Secret, and keeps the CAs and the endpoint in it.
func (c *credentials) readSecret(ctx context.Context, kube client.Client) (*corev1.Secret, error) {
	u := c.user
	if u.Status.SecretName == "" {
		return nil, fmt.Errorf("%s has no Secret yet; %s", c.source, c.describeUser())
	}
	secret, err := readSecret(ctx, kube, client.ObjectKey{Namespace: u.Namespace, Name: u.Status.SecretName}, "reading the credentials of "+c.source)
	if err != nil {
		return nil, err
	} else if !metav1.IsControlledBy(secret, u) {
		// Its password may be that of some other system, and must not be sent to the brokers.
		return nil, fmt.Errorf("%s does not own Secret %s; %s", c.source, secret.Name, c.describeUser())
	}
	if roots := x509.NewCertPool(); roots.AppendCertsFromPEM(secret.Data[hwv1alpha1.UserKeyCA]) {
		c.roots, c.rootsFor = roots, u.Status.Listener
	}
	c.endpoint = endpoint{
		bootstrap: string(secret.Data[hwv1alpha1.UserKeyBootstrapServers]), mechanism: string(secret.Data[hwv1alpha1.UserKeySASLMechanism]),
		tls: string(secret.Data[hwv1alpha1.UserKeySecurityProtocol]) != "SASL_PLAINTEXT",
	}
	return secret, nil
}

func (c *credentials) takeFrom(secret *corev1.Secret) error {
	u := c.user
	if u.Spec.Authentication.Type == hwv1alpha1.UserCertificate {
		certificate, err := tls.X509KeyPair(secret.Data[hwv1alpha1.UserKeyCertificate], secret.Data[hwv1alpha1.UserKeyPrivateKey])
		if err != nil {
			return fmt.Errorf("the certificate in Secret %s is unusable: %w; %s", secret.Name, err, c.describeUser())
		}
		c.present(certificate)
		return nil
	}
	name, password := u.EffectiveUsername(), string(secret.Data[hwv1alpha1.UserKeyPassword])
	if password == "" {
		return fmt.Errorf("the password in Secret %s is missing; %s", secret.Name, c.describeUser())
	}
	auth := scram.Auth{User: name, Pass: password}
	c.offer(auth.AsSha512Mechanism(), auth.AsSha256Mechanism(), plain.Auth{User: name, Pass: password}.AsMechanism())
	return nil
}

// describeUser is the remedy for a User whose credentials do not work.
func (c *credentials) describeUser() string {
	return fmt.Sprintf("check its conditions with kubectl describe hwu %s -n %s", c.user.Name, c.user.Namespace)
}

// tokenError is a failure to obtain a token, which no other broker can remedy.
type tokenError struct{ error }

func (e tokenError) Unwrap() error { return e.error }

func requestToken(ctx context.Context, kube client.Client, account client.ObjectKey, audience string) (string, error) {
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{Audiences: []string{audience}, ExpirationSeconds: new(int64(tokenSeconds))}}
	object := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: account.Namespace, Name: account.Name}}
	if err := kube.SubResource("token").Create(ctx, object, request); err != nil {
		purpose := "requesting a token of ServiceAccount " + account.String()
		explained := permission{"create", "serviceaccounts/token", account}.explain(ctx, kube, purpose, err)
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
			return "", tokenError{explained}
		}
		return "", explained
	}
	return request.Status.Token, nil
}
