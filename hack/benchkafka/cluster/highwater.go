package cluster

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/test/nodes"
)

func (c *Cluster) configureHighwater() error {
	if err := os.Symlink(c.Node, filepath.Join(c.Dir, "highwater-node")); err != nil {
		return err
	}
	combined, err := nodes.NewCombined(c.Dir, c.Dir, 1, 2, 3)
	if err != nil {
		return err
	}
	if c.TLS {
		c.clientTLS = &tls.Config{RootCAs: combined.Secure().Pool()}
	}
	for _, n := range combined.Voters {
		if c.TLS {
			n.Extra.Flags = []string{
				fmt.Sprintf("--client-listener=name=EXTERNAL,address=%[1]s,advertised=%[1]s,tls=true", n.External),
				"--listener-external=", "--advertised-external=",
			}
		}
		node := Node{Process: n, ID: n.ID, Address: n.External}
		if c.Profiling {
			if node.Pprof, err = combined.Free(); err != nil {
				return err
			}
			n.Extra.Flags = append(n.Extra.Flags, "--pprof-address="+node.Pprof)
		}
		c.Nodes = append(c.Nodes, node)
	}
	return combined.Configure("")
}
