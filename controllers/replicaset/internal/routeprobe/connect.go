package routeprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"syscall"

	"github.com/highwater-io/highwater/pkg/wire"
)

// errCertificateRequested ends the handshake with a broker that requires a client certificate. The broker treats the
// closed connection as a health check, not as a failed authentication.
var errCertificateRequested = errors.New("the server requests a client certificate")

// connect returns why no broker responds at an address, or "". It sends only ApiVersions, which needs no credentials.
// The causes are fixed texts, so that the status is stable and quotes nothing from a foreign server.
func connect(ctx context.Context, address string, mutualTLS bool) string {
	host, _, _ := net.SplitHostPort(address)
	dialer := wire.Dialer{ClientID: "highwater-operator", MaxResponseBytes: 64 << 10, TLS: &tls.Config{
		// Clients may trust CAs that the operator does not know, and the connection carries no secret.
		InsecureSkipVerify: true, //nolint:gosec // See above.
		VerifyConnection:   func(s tls.ConnectionState) error { return s.PeerCertificates[0].VerifyHostname(host) },
	}}
	if mutualTLS {
		dialer.TLS.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return nil, errCertificateRequested }
	}
	conn, err := dialer.Dial(ctx, address)
	if err == nil {
		conn.Close()
	}
	return causeOf(err)
}

func causeOf(err error) string {
	switch {
	case err == nil, errors.Is(err, errCertificateRequested):
		return ""
	case errors.As(err, new(*net.DNSError)):
		return "the host does not resolve; check its DNS record"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the connection is refused; check that the Gateway or router runs, its DNS record and advertised.port"
	case errors.As(err, new(x509.HostnameError)):
		return "the server's certificate is for other hosts; check the DNS record and that the proxy passes TLS through"
	}
	return "no broker responds; check the Gateway or router, its DNS record, advertised.port and networkPolicyPeers"
}
