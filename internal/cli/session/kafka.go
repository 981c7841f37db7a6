package session

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// GroupsPerRequest keeps requests far below the brokers' limit on decoded requests.
const GroupsPerRequest = 200

// fewRetries leaves time to report on the others if a coordinator or a leader is unavailable.
const fewRetries = 3

// WithKafka calls use with the cluster and a client that retries only briefly, and then closes both. ctx bounds only connecting.
func (s *Session) WithKafka(ctx context.Context, use func(*Cluster, *kgo.Client) error) error {
	c, err := s.Connect(ctx, "")
	if err != nil {
		return err
	}
	defer c.Close()
	client, err := c.Kafka(ctx, kgo.RequestRetries(fewRetries))
	if err != nil {
		return err
	}
	defer client.Close()
	return use(c, client)
}

// Kafka returns a client of the listener and the principal that the flags of BindClient select; wrap it with
// kadm.NewClient for admin requests. It fails with the cause if no broker responds or accepts the credentials, instead
// of retrying until ctx ends. ctx bounds only this check. It is not safe for concurrent use.
func (c *Cluster) Kafka(ctx context.Context, options ...kgo.Opt) (*kgo.Client, error) {
	if err := c.checkAwake(); err != nil {
		return nil, err
	}
	if c.connector == nil {
		k, err := c.newConnector(ctx)
		if err != nil {
			return nil, err
		}
		c.connector = k
	}
	// The client keeps returning to each of its seeds, so a broker that hangs must not be one. It discovers the others.
	seed, err := c.connector.findSeed(ctx)
	if err != nil {
		return nil, err
	}
	base := append(c.connector.options(seed), kgo.Dialer(c.connector.dial), kgo.WithHooks(&c.logins))
	return kgo.NewClient(append(base, options...)...)
}

// loginFailures notices that a connection of a Kafka client has failed during its handshakes.
type loginFailures struct{ seen atomic.Bool }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (f *loginFailures) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err != nil && (conn != nil || errors.As(err, new(*tls.CertificateVerificationError))) {
		f.seen.Store(true)
	}
}

// CheckLogin returns an error if the brokers no longer accept the credentials of the clients that Kafka returned. Those
// reconnect forever, so a command that waits must call it periodically. It sends nothing unless a login has failed.
func (c *Cluster) CheckLogin(ctx context.Context) error {
	if !c.logins.seen.Swap(false) {
		return nil
	}
	if _, err := c.connector.findSeed(ctx); errors.As(err, new(rejectedError)) || errors.As(err, new(tokenError)) {
		return err
	}
	return nil
}

// rejectedError means that a broker and the client do not accept each other's credentials.
type rejectedError struct{ error }

func (e rejectedError) Unwrap() error { return e.error }

// findSeed returns the first broker that accepts the credentials. One rejection is not final, because the metadata and
// the certificates of that broker may be behind.
func (k *connector) findSeed(ctx context.Context) (string, error) {
	var rejected, unreachable error
	for address, err := range tryStaggered(ctx, k.seeds(), k.login) {
		switch {
		case err == nil:
			return address, nil
		case errors.As(err, new(tokenError)):
			return "", err
		case errors.Is(err, ErrForbidden):
			return "", fmt.Errorf("no broker of ReplicaSet %s is reachable: %w", k.cluster.names.Name, ErrForbidden)
		case errors.As(err, new(rejectedError)):
			rejected = cmp.Or(rejected, err)
		default:
			unreachable = cmp.Or(unreachable, fmt.Errorf("connect to %s: %w", address, err))
		}
	}
	if rejected != nil {
		return "", rejected
	}
	if k.listener.state != hwv1alpha1.ListenerReady && unreachable != nil {
		unreachable = fmt.Errorf("%w; listener %s is %s", unreachable, k.listener.name, k.listener.state)
	}
	return "", fmt.Errorf("no broker of ReplicaSet %s is reachable: %w", k.cluster.names.Name, cmp.Or(unreachable, errors.New("it has no brokers")))
}

// login opens one connection and authenticates.
func (k *connector) login(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, k.cluster.Dialer.Timeout)
	defer cancel()
	var dialed atomic.Bool
	client, err := kgo.NewClient(append(k.options(address), kgo.DisableClientMetrics(), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := k.dial(ctx, network, address)
		dialed.Store(err == nil)
		return conn, err
	}))...)
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrApiVersionsRequest())
	return k.explainLogin(err, dialed.Load())
}

// explainLogin turns the errors that credentials cause into a rejectedError. dialed is set if the TLS handshake ended.
func (k *connector) explainLogin(err error, dialed bool) error {
	c := k.credentials
	remedy := "check them, and the brokers' logs for the reason"
	if c.user != nil {
		remedy = c.describeUser()
	}
	// A broker rejects a certificate after the client's handshake has ended, with an alert or by closing the connection.
	alert, _ := errors.AsType[*net.OpError](err)
	closed := errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return rejectedError{fmt.Errorf("the certificate of listener %s is not trusted: %w\nIf its CA has just changed, try again. For another CA, pass --command-config with ssl.truststore.location", k.listener.name, err)}
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return rejectedError{fmt.Errorf("listener %s rejected the credentials of %s (%s); %s", k.listener.name, c.source, kerr.SaslAuthenticationFailed.Message, remedy)}
	case len(c.certificates) > 0 && (alert != nil && alert.Op == "remote error" || dialed && closed):
		return rejectedError{fmt.Errorf("listener %s rejected the certificate of %s; %s", k.listener.name, c.source, remedy)}
	}
	return err
}
