package status

import (
	"slices"
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestVersionsFollowAnUpgradeAndItsRollback(t *testing.T) {
	rs, long := &resolved.ReplicaSet{}, strings.Repeat("9", maxVersionLength)
	for _, step := range []struct {
		name    string
		reports [2]string
		nodes   []string
		common  string
	}{
		{"before any report", [2]string{}, []string{"", ""}, ""},
		{"on the previous release", [2]string{"0.5.0", "0.5.0"}, []string{"0.5.0", "0.5.0"}, "0.5.0"},
		{"during the upgrade", [2]string{"0.6.1"}, []string{"0.6.1", "0.5.0"}, ""},
		{"after it", [2]string{"0.6.1", "0.6.1"}, []string{"0.6.1", "0.6.1"}, "0.6.1"},
		{"after a restart of the operator", [2]string{}, []string{"0.6.1", "0.6.1"}, "0.6.1"},
		{"during a rollback", [2]string{"0.5.0", "0.6.1"}, []string{"0.5.0", "0.6.1"}, ""},
		{"with an oversized version", [2]string{long + "9", long}, []string{long, long}, long},
	} {
		reports := map[int32]nodeapi.Report{0: {Version: step.reports[0]}, 1: {Version: step.reports[1]}}
		nodes := []hwv1alpha1.NodeStatus{{ID: 0}, {ID: 1}}
		common := setVersions(nodes, Input{Snapshot: observed.Snapshot{RS: rs, Reports: reports}})
		if got := []string{nodes[0].Version, nodes[1].Version}; !slices.Equal(got, step.nodes) || common != step.common {
			t.Errorf("%s: the nodes have %q and the cluster %q", step.name, got, common)
		}
		rs.Status.Nodes = nodes
	}
}
