package status

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestDefaultsOfAPreviousPodDoNotMakeANodeOutdated(t *testing.T) {
	in := healthy()
	in.Running = map[ident.NodeID]nodeapi.Defaults{0: {Flush: "Always"}, 1: {Flush: "Always"}}
	delete(in.Pods, 0)
	if got := staleDefaultsText(in, nodesOf(in)); !strings.HasPrefix(got, "nodes 1 run") {
		t.Errorf("got %q, want only node 1", got)
	}
}
