package config

import (
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// SupportedFeatures returns the feature levels that this build supports.
func SupportedFeatures() []wire.Feature {
	var all []wire.Feature
	for _, f := range controller.SupportedFeatures() {
		all = append(all, wire.Feature{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion})
	}
	return append(all, wire.Feature{Name: metadata.FeatureKRaft, Min: 0, Max: raft.KRaftVersion})
}
