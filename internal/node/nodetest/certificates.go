package nodetest

import (
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

// Certificates holds the --tls-dir of each node of a test cluster, whose ReplicaSet is mtlstest.Scope.
type Certificates struct {
	// CA issues the certificates of Files, Dialer and HTTPClient.
	CA    *mtlstest.CA
	t     testing.TB
	dir   string
	hosts map[ident.NodeID][]string
}

// NewCertificates creates a CA.
func NewCertificates(t testing.TB) *Certificates {
	return &Certificates{CA: mtlstest.NewCA("cluster"), t: t, dir: t.TempDir(), hosts: map[ident.NodeID][]string{}}
}

// Add writes the first files of a node, whose certificates cover the hosts of addresses. It ignores empty addresses.
func (c *Certificates) Add(id ident.NodeID, addresses ...string) {
	c.t.Helper()
	for _, address := range addresses {
		if host, _, err := net.SplitHostPort(address); err == nil {
			c.hosts[id] = append(c.hosts[id], host)
		}
	}
	c.Write(id, c.Files(id))
}

// Dir returns a node's directory.
func (c *Certificates) Dir(id ident.NodeID) string { return filepath.Join(c.dir, fmt.Sprint(id)) }

// Request describes a node's certificate.
func (c *Certificates) Request(id ident.NodeID) mtlstest.Request {
	return mtlstest.Request{Identity: mtlstest.Node(id), Hosts: c.hosts[id]}
}

// Files issues a new certificate for a node.
func (c *Certificates) Files(id ident.NodeID) map[string][]byte {
	return c.CA.Issue(c.Request(id)).Files(c.CA)
}

// Write replaces a node's files.
func (c *Certificates) Write(id ident.NodeID, files map[string][]byte) {
	c.t.Helper()
	if err := mtlstest.WriteVolume(c.Dir(id), files); err != nil {
		c.t.Fatal(err)
	}
}

// Dialer connects to the peer listeners as holder.
func (c *Certificates) Dialer(holder identity.Identity) *wire.Dialer {
	return &wire.Dialer{Secure: c.CA.Store(holder).Secure}
}

// HTTPClient requests https URLs as holder.
func (c *Certificates) HTTPClient(holder identity.Identity) *http.Client {
	return HTTPClient(c.CA.Store(holder))
}

// HTTPClient requests https URLs with the certificate in store.
func HTTPClient(store *mtls.Store) *http.Client {
	return &http.Client{Transport: &http.Transport{DialTLSContext: store.Dial(new(net.Dialer).DialContext), DisableKeepAlives: true}}
}
