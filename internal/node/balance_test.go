package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestBalancingSkipsTheBrokersInTheGatedFile(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.shared.LeaderBalance.Interval = Duration(time.Second)
	c.prepare(1, 3)
	c.nodes[1000].config.SharedFile = filepath.Join(c.dir, "node.yaml")
	if err := os.WriteFile(filepath.Join(c.dir, nodeapi.GatedBrokersFile), []byte("[1]"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.startAll()
	c.waitReady(1000, 0, 1, 2)
	c.createOn("gated", 1, 0)
	c.createOn("open", 2, 0)
	c.mustStop(1, 2)
	c.waitISR("gated", 1, anybody)
	c.waitISR("open", 1, anybody)
	c.start(1)
	c.inSync("gated", 2)
	// The round that elects broker 2 could also have elected broker 1, which returned earlier.
	c.start(2)
	c.waitISR("open", 2, func(leader ident.NodeID) bool { return leader == 2 })
	c.waitISR("gated", 2, func(leader ident.NodeID) bool { return leader == 0 })
}
