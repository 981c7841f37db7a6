package features

import (
	"maps"
	"slices"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

func enabled(snap observed.Snapshot) bool {
	t := snap.Transactions()
	return t != nil && t.Enabled
}

// requiredVersion returns the level that every node must support. At level 0, the controller admits any release. A cluster
// with Kafka's transactions may then still run an earlier one, and needs support only from its first upgraded broker on.
func requiredVersion(snap observed.Snapshot) int32 {
	if version := snap.TransactionVersion(); version > 0 || !enabled(snap) {
		return version
	}
	if snap.State.Image != nil {
		for broker := range snap.State.Image.Brokers() {
			if highestVersion(broker.Features, metadata.FeatureTransaction) > 0 {
				return 1
			}
		}
	}
	return 0
}

// Suspects returns the nodes whose release a rolling update must not spread. tooOld lack support for the cluster's
// features. unverified are voters that do not respond, unless another node with their image shows what it supports.
func (s Support) Suspects(snap observed.Snapshot) (tooOld, unverified []int32) {
	name, required := metadata.FeatureTransaction, requiredVersion(snap)
	switch { // A release with one of these features has the earlier ones.
	case snap.Queues().Enabled:
		name, required = share.Feature, int32(share.Level)
	case snap.ACLHostRanges():
		name, required = metadata.FeatureACL, 1
	}
	if s == nil || required == 0 {
		return nil, nil
	}
	image := func(id int32) string { return apiview.ContainerImage(snap.Pods[id], specs.ContainerName) }
	known := slices.Collect(maps.Keys(s))
	for _, node := range snap.Nodes {
		sameImage := func(id int32) bool { return image(id) == image(node.ID) }
		if node.Role.Votes() && observed.IsReady(snap.Pods[node.ID]) && !slices.ContainsFunc(known, sameImage) {
			unverified = append(unverified, node.ID)
		}
	}
	return s.below(name, required), unverified
}
