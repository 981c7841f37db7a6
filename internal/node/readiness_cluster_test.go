package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestNodesStayReadyWithoutAQuorumLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	c.waitReady(1000, 1001, 1002, 0)
	c.createTopic("orders", 1, 1, nil)
	client := c.client()
	c.produce(client, "orders", 0, 10)

	survivor := c.quorumLeader(1000)
	others := []ident.NodeID{1000 + (survivor-1000+1)%3, 1000 + (survivor-1000+2)%3}
	c.mustStop(others...)
	c.eventually("the leader resigns", func() error {
		if leader := c.quorumLeader(survivor); leader != ident.NoNode {
			return fmt.Errorf("node %d leads", leader)
		}
		return nil
	})
	c.produce(client, "orders", 10, 20)
	for _, id := range []ident.NodeID{survivor, 0} {
		if code, body := c.probe(id, "/readyz"); code != http.StatusOK {
			t.Errorf("node %d without a quorum leader: %d %s", id, code, body)
		}
	}

	// A restarted voter remembers its last leader, which is not enough to be ready.
	c.mustStop(survivor)
	c.start(others[0])
	c.waitUnready(others[0], "has not caught up with a leader")
	c.start(survivor)
	c.waitReady(others[0], survivor)
}

func (c *testCluster) mustStop(ids ...ident.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		if err := c.stop(id); err != nil {
			c.t.Fatalf("node %d stopped with %v", id, err)
		}
	}
}

// waitUnready waits until a node's readiness probe fails with a reason that contains text.
func (c *testCluster) waitUnready(id ident.NodeID, text string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("node %d reports %q", id, text), func() error {
		if code, body := c.probe(id, "/readyz"); code != http.StatusServiceUnavailable || !strings.Contains(body, text) {
			return fmt.Errorf("readyz: %d %s", code, body)
		}
		return nil
	})
}
