//go:build ignore

package replicaset

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodefact"
)

func TestDefaultsOfAPreviousPodDoNotMakeANodeOutdated(t *testing.T) {
	f := healthy()
	f.running = map[ident.NodeID]nodefact.Defaults{0: {Flush: "Always"}, 1: {Flush: "Always"}}
	delete(f.found.pods, 0)
	if got := staleDefaultsText(f, nodeStatuses(f)); !strings.HasPrefix(got, "nodes 1 run") {
		t.Errorf("got %q, want only node 1", got)
	}
}
