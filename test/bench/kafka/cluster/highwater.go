package cluster

import (
	"context"
	"crypto/tls"
	"errors"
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
		if c.Proxied {
			if n.BindInternal, err = c.proxy(n.Internal, combined.Free); err != nil {
				return err
			}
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
	return combined.Configure(nodes.PageCache)
}

// ReplicaFetches returns how many fetches of followers the nodes have served. It is 0 for other systems than Highwater.
func (c *Cluster) ReplicaFetches(ctx context.Context) (total int64, _ error) {
	for _, n := range c.Nodes {
		if n.Metrics == "" {
			continue
		}
		served, err := nodes.Metric(ctx, n.Metrics, `highwater_request_seconds_count{api="Fetch",listener="INTERNAL"}`)
		if err != nil && !errors.Is(err, nodes.ErrMetricAbsent) { // A node that has led nothing has no such series.
			return 0, err
		}
		total += int64(served)
	}
	return total, nil
}
