package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/nodes"
)

// highwaterConfig has the defaults that the operator writes, and acknowledges from the page cache as on separate hosts.
const highwaterConfig = "defaults: {replicaLagTimeMax: 30s, minInSyncReplicas: 2, replicationFactor: 3, flush: PageCache}\n"

func (c *Cluster) configureHighwater() error {
	if err := os.Symlink(c.Node, filepath.Join(c.Dir, "highwater-node")); err != nil {
		return err
	}
	combined, err := nodes.NewCombined(c.Dir, c.Dir, 1, 2, 3)
	if err != nil {
		return err
	}
	if !c.Plaintext {
		if err := c.secure(combined.Secure(), mtlstest.Request{Identity: mtlstest.Operator}); err != nil {
			return err
		}
	}
	for _, n := range combined.Voters {
		if !c.Plaintext {
			c.security.peers = append(c.security.peers, n.Internal)
			n.Extra.Flags = []string{
				fmt.Sprintf("--client-listener=name=EXTERNAL,address=%[1]s,advertised=%[1]s,tls=true,mechanism=%s", n.External, mechanism),
				"--listener-external=", "--advertised-external=", "--authorization=enforce",
			}
		}
		if c.Proxied {
			if n.BindInternal, err = c.proxy(n.Internal, combined.Free); err != nil {
				return err
			}
		}
		if c.Zoned {
			n.Extra.Flags = append(n.Extra.Flags, "--rack="+Zone(n.ID))
		}
		if c.Bucket != nil {
			tiering, err := json.Marshal(nodeapi.Tiering{Bucket: *c.Bucket})
			if err != nil {
				return err
			}
			n.Extra.Flags = append(n.Extra.Flags, "--tiered-storage="+string(tiering))
		}
		node := Node{Process: n, ID: n.ID, Address: n.External, Metrics: n.HTTP}
		if c.Profiling {
			if node.Pprof, err = combined.Free(); err != nil {
				return err
			}
			n.Extra.Flags = append(n.Extra.Flags, "--pprof-address="+node.Pprof)
		}
		c.Nodes = append(c.Nodes, node)
	}
	return combined.Configure(highwaterConfig)
}
