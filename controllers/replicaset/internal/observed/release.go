package observed

import (
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/release"
)

// Upgraded reports whether all nodes are known to run the operator's release or a later one: the brokers have registered
// support for its format, and the voters, which do not register as brokers, have the same image.
func (snap Snapshot) Upgraded() bool {
	if snap.State.Image == nil {
		return false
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
		if !registered || release.Of(broker.Features) < release.Current {
			return false
		}
	}
	return len(images) == 1
}

// IsNew reports whether this ReplicaSet has created the cluster, and no operator has seen its quorum yet.
func (snap Snapshot) IsNew() bool {
	return snap.RS.Status.Quorum == nil && snap.ClusterID == specs.ClusterID(snap.RS.UID)
}

// FormatVersion returns the cluster's format version, according to the metadata or else the stored status. It is 0 until
// the metadata has a level or the status has a version.
func (snap Snapshot) FormatVersion() release.Version {
	stored := release.Version(snap.RS.Status.FormatVersion())
	if !snap.KnowsFeatures() {
		return stored
	}
	switch version := release.Finalized(snap.State.Image); {
	case version == release.Unversioned && stored == 0:
		return 0
	case snap.Confirmed():
		return version
	default: // The metadata may be older than the status.
		return max(stored, version)
	}
}

// FeatureLevel returns the level of one of release.Optional, according to the metadata or else the stored status.
func (snap Snapshot) FeatureLevel(f release.Format) int16 {
	if snap.KnowsFeatures() {
		return snap.State.Image.Feature(f.Feature)
	}
	return clusterconfig.ReportedLevel(&snap.RS.Status, f)
}
