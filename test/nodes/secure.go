package nodes

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Extra is what a node starts with in addition to its defaults.
type Extra struct {
	// Flags are added to its command line.
	Flags []string
	// TLSFiles are added to its TLS directory in a secured cluster.
	TLSFiles map[string][]byte
}

// Secure makes the nodes that start afterwards require mutual TLS, as the ReplicaSet mtlstest.Scope. It returns the CA
// that clients of TLS listeners must trust.
func (c *Cluster) Secure() *mtlstest.CA {
	c.ca = mtlstest.NewCA("cluster")
	return c.ca
}

// AsOperator returns the options with which a client connects to the CONTROLLER and INTERNAL listeners.
func (c *Cluster) AsOperator() []kgo.Opt {
	if c.ca == nil {
		return nil
	}
	return []kgo.Opt{kgo.DialTLSConfig(c.ca.Issue(mtlstest.Request{Identity: mtlstest.Operator}).ClientConfig(c.ca))}
}

// securityFlags issues the node's certificate, if the cluster is secured.
func (n *Node) securityFlags() ([]string, error) {
	ca := n.cluster.ca
	if ca == nil {
		return nil, nil
	}
	dir := filepath.Join(n.dir, "tls")
	pair := ca.Issue(mtlstest.Request{Identity: mtlstest.Node(ident.NodeID(n.ID)), Hosts: []string{n.cluster.Host}})
	files := pair.Files(ca)
	maps.Copy(files, n.Extra.TLSFiles)
	if err := mtlstest.WriteVolume(dir, files); err != nil {
		return nil, fmt.Errorf("write the certificate of node %d: %w", n.ID, err)
	}
	return []string{"--replicaset=" + mtlstest.Scope.String(), "--tls-dir=" + dir, "--peer-tls=require"}, nil
}

// EnforceACLs is Secure with authorization. EXTERNAL stays anonymous, and its clients are super users.
func (c *Cluster) EnforceACLs() *mtlstest.CA {
	for _, n := range c.All() {
		n.Extra.Flags = append(n.Extra.Flags, "--authorization=enforce", "--super-user=User:ANONYMOUS")
		if n.Data {
			n.declareListener("EXTERNAL", n.External)
		}
	}
	return c.Secure()
}

// AddListener adds a client listener after EnforceACLs, and returns its address. The options are those of
// --client-listener, such as "tls=true".
func (n *Node) AddListener(name string, options ...string) (string, error) {
	address, err := n.cluster.Free()
	if err == nil {
		n.declareListener(name, address, options...)
	}
	return address, err
}

func (n *Node) declareListener(name, address string, options ...string) {
	fields := append([]string{"name=" + name, "address=" + address, "advertised=" + address}, options...)
	n.Extra.Flags = append(n.Extra.Flags, "--client-listener="+strings.Join(fields, ","))
}
