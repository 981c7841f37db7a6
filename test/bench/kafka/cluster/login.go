package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
)

// Login lets another process connect to a secure cluster as the application.
type Login struct {
	Addresses []string
	// CA is in PEM.
	CA             []byte
	User, Password string
}

// Login returns the application's login. The cluster must be secure.
func (c *Cluster) Login() Login {
	s := c.security
	return Login{c.Addresses(), mtlstest.Bundle(s.ca), s.application.name, s.application.password}
}

// TLS returns a config that trusts the cluster's CA.
func (l Login) TLS() (*tls.Config, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(l.CA) {
		return nil, errors.New("the login has no CA certificate")
	}
	return &tls.Config{RootCAs: roots}, nil
}

// Client is Cluster.Client for another process.
func (l Login) Client(options ...kgo.Opt) (*kgo.Client, error) {
	secure, tlsErr := l.TLS()
	application, userErr := userWith(l.User, l.Password)
	if err := errors.Join(tlsErr, userErr); err != nil {
		return nil, err
	}
	return newClient(l.Addresses, append(options, kgo.DialTLSConfig(secure), kgo.SASL(application)))
}
