package observed

import (
	"slices"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Upgraded reports whether all nodes are known to run the operator's release or a later one: the brokers have registered
// support for its format, and the voters, which do not register as brokers, have the same image.
func (snap Snapshot) Upgraded() bool {
	if snap.State.Image == nil {
		return false
	}
	isCurrent := func(f metadata.SupportedFeature) bool {
		return f.Name == metadata.FeatureFormat && f.MaxSupportedVersion >= metadata.LatestFormat
	}
	images := map[string]bool{}
	for _, node := range snap.Nodes {
		pod := snap.Pods[node.ID]
		if !IsReady(pod) {
			return false
		}
		images[apiview.ContainerImage(pod, specs.ContainerName)] = true
		if !node.Role.HoldsData() {
			continue
		}
		broker, registered := snap.State.Image.Broker(ident.NodeID(node.ID))
		if !registered || !slices.ContainsFunc(broker.Features, isCurrent) {
			return false
		}
	}
	return len(images) == 1
}
