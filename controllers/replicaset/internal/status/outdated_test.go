package status

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestDefaultsOfAPreviousPodDoNotMakeANodeOutdated(t *testing.T) {
	in := healthy()
	report := nodeapi.Report{Defaults: nodeapi.Defaults{Flush: "Always"}}
	in.Reports = map[int32]nodeapi.Report{0: report, 1: report}
	delete(in.Pods, 0)
	if got := staleDefaultsText(in, nodesOf(in)); !strings.HasPrefix(got, "nodes 1 run") {
		t.Errorf("got %q, want only node 1", got)
	}
}
