package status

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/release"
)

// firstToReportVersion is the first release whose nodes report their version.
const firstToReportVersion release.Version = 5

// maxVersionLength is the schema's limit. A longer value would have the whole status rejected.
const maxVersionLength = 64

// setVersions sets the version of each node, and returns the one that all have, or "". A node that has not reported since
// the operator started keeps its stored version.
func setVersions(nodes []hwv1alpha1.NodeStatus, in Input) (common string) {
	stored := map[int32]string{}
	for _, node := range in.RS.Status.Nodes {
		stored[node.ID] = node.Version
	}
	for i := range nodes {
		node := &nodes[i]
		switch runs, reported := in.Releases[node.ID], in.Reports[node.ID].Version; {
		case reported != "":
			node.Version = reported[:min(len(reported), maxVersionLength)]
		case runs != 0 && runs < firstToReportVersion:
			node.Version = runs.String()
		default:
			node.Version = stored[node.ID]
		}
		common = node.Version
	}
	if slices.ContainsFunc(nodes, func(node hwv1alpha1.NodeStatus) bool { return node.Version != common }) {
		return ""
	}
	return common
}
