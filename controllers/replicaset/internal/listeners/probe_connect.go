package listeners

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"

	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/internal/wire"
)

// maxIPs limits the connections for one host.
const maxIPs = 8

// errCertificateRequested ends the handshake with a broker that requires a client certificate. The broker treats the
// closed connection as a health check, not as a failed authentication.
var errCertificateRequested = errors.New("the broker requests a client certificate")

// connect returns why clients get no broker at an address, or "". The causes are fixed texts, so that the status is stable
// and quotes nothing from a foreign server.
func connect(ctx context.Context, address string, mutualTLS bool, clientsCA pki.Bundle) string {
	ctx, cancel := context.WithTimeout(ctx, wire.DefaultDialTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(address)
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return "the host does not resolve; check its DNS record"
	}
	slices.Sort(ips)
	return causeOf(connectAll(ctx, ips[:min(len(ips), maxIPs)], port, tlsConfig(host, mutualTLS, clientsCA)))
}

// connectAll sends ApiVersions, which needs no credentials, to each IP address. A client skips one that accepts no
// connection, but fails at one with another server.
func connectAll(ctx context.Context, ips []string, port string, config *tls.Config) error {
	dialer := wire.Dialer{ClientID: "highwater-operator", MaxResponseBytes: 64 << 10, TLS: config}
	errs := make([]error, len(ips))
	var attempts sync.WaitGroup
	for i, ip := range ips {
		attempts.Go(func() {
			if conn, err := dialer.Dial(ctx, net.JoinHostPort(ip, port)); err == nil {
				conn.Close()
			} else if !errors.Is(err, errCertificateRequested) {
				errs[i] = err
			}
		})
	}
	attempts.Wait()
	if slices.Contains(errs, nil) {
		errs = slices.DeleteFunc(errs, func(err error) bool {
			var op *net.OpError
			return errors.As(err, &op) && op.Op == "dial"
		})
	}
	return errors.Join(errs...)
}

func tlsConfig(host string, mutualTLS bool, clientsCA pki.Bundle) *tls.Config {
	return &tls.Config{
		ServerName: host,
		// Clients may trust CAs that the operator does not know, and the connection carries no secret.
		InsecureSkipVerify: true, //nolint:gosec // See above.
		VerifyConnection:   func(s tls.ConnectionState) error { return s.PeerCertificates[0].VerifyHostname(host) },
		// The operator has no client certificate. It recognizes a broker that requires one by the CA that it names, or by
		// any request while that CA is unreadable, which CertificatesValid reports.
		GetClientCertificate: func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			named := func(ca *x509.Certificate) bool {
				return slices.ContainsFunc(request.AcceptableCAs, func(subject []byte) bool { return bytes.Equal(subject, ca.RawSubject) })
			}
			if mutualTLS && (len(clientsCA) == 0 || slices.ContainsFunc(clientsCA, named)) {
				return nil, errCertificateRequested
			}
			return &tls.Certificate{}, nil
		},
	}
}

func causeOf(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the connection is refused; check that the Gateway or router runs, its DNS record and advertised.port"
	case errors.As(err, new(x509.HostnameError)):
		return "the server's certificate is for other hosts; check the DNS record and that the proxy passes TLS through"
	}
	return "no broker responds; check the Gateway or router, its DNS record, advertised.port and networkPolicyPeers"
}
