package status

import (
	"cmp"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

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
		reported := in.Reports[node.ID].Version
		node.Version = cmp.Or(reported[:min(len(reported), maxVersionLength)], stored[node.ID])
		common = node.Version
	}
	if slices.ContainsFunc(nodes, func(node hwv1alpha1.NodeStatus) bool { return node.Version != common }) {
		return ""
	}
	return common
}
