// Package release lists what each release of Highwater stores, and decides when a cluster may store it.
// docs/adr/0058-finalizing-an-upgrade.md gives the reasons.
//
// A cluster has a format version: the oldest release that can run it. It is the level of metadata.FeatureFormat, as
// Kafka's is that of metadata.version (KIP-778). An upgrade goes through these states:
//
//  1. Some or all nodes run the Current release, and the format version is the Previous one. Nodes write nothing that
//     the Previous release would misread or drop, so a rollback is only a restart with its binary.
//  2. The upgrade is finalized: the level is raised, which the controller allows only if every broker supports it.
//     Nodes now write the Current formats. Each marks its volume and its backups so that an older binary rejects
//     them (VersionMarks), and the controller rejects the registration of an older broker.
//
// A cluster starts without a level, and the operator raises it to Previous as soon as every node runs at least that release.
// A cluster stays Unversioned only on request, so that Apache Kafka's nodes can join it. Even then, its nodes cannot return to
// a release before Previous.
//
// Every release reads the formats of all earlier ones, whatever the format version is.
package release

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Version identifies a release and its formats: 5 is release 0.5.0. It is 0 if it is unknown.
type Version int16

// A rolling upgrade or rollback is possible only between these releases.
const (
	Current  Version = 6
	Previous         = Current - 1
)

// Unversioned is the format version of a cluster whose level is 0. Releases up to 0.4.0 and Apache Kafka support no other.
const Unversioned Version = 4

func (v Version) String() string { return fmt.Sprintf("0.%d.0", int16(v)) }

// Finalized returns a cluster's format version.
func Finalized(image *metadata.Image) Version {
	return max(Version(image.Feature(metadata.FeatureFormat)), Unversioned)
}

// Of returns the release of a node that reports these features, or 0 if it reports none. All releases up to 0.4.0 count as
// Unversioned.
func Of(supported []metadata.SupportedFeature) (v Version) {
	for _, s := range supported {
		if s.Name == metadata.FeatureFormat {
			return Version(s.MaxSupportedVersion)
		}
		v = Unversioned
	}
	return v
}

// Oldest returns the oldest release to which the nodes of a cluster with this format version can be rolled back.
func (v Version) Oldest() Version { return max(v, Previous) }
