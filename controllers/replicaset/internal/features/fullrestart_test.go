package features_test

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/features"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

// One node has another image than the others, which run 0.5.0. An earlier reconciliation has seen only those.
func TestOneOlderNodeStopsARollingUpdate(t *testing.T) {
	const broker, voter = 0, 1002
	for name, c := range map[string]struct {
		node       int32
		reports    release.Version
		registered release.Format // the latest format that broker 0 supports
		replaced   bool
		sameImage  bool
		want       string
	}{
		"a broker of 0.4.0":                {node: broker, reports: 4, registered: release.Queues, want: hwv1alpha1.ReasonFullRestartRequired},
		"one that is down":                 {node: broker, registered: release.Queues, want: hwv1alpha1.ReasonFullRestartRequired},
		"one that has yet to register":     {node: broker, registered: release.Queues, replaced: true},
		"one that is pending, and resized": {node: broker, registered: release.Queues, sameImage: true},
		"a broker of 0.5.0 is down":        {node: broker, registered: release.VersionMarks},
		"a voter of 0.4.0":                 {node: voter, reports: 4, registered: release.VersionMarks, want: hwv1alpha1.ReasonFullRestartRequired},
		"a voter has not yet responded":    {node: voter, registered: release.VersionMarks, want: hwv1alpha1.ReasonRollBlocked},
	} {
		snap, releases := fixture.Healthy(), features.Releases{}
		snap.RS.Status.Quorum = &hwv1alpha1.QuorumStatus{}
		fixture.Commit(&snap, &metadata.RegisterBrokerRecord{
			BrokerID: broker, BrokerEpoch: 2, LogDirs: []ident.UUID{fixture.Directory(broker)},
			Features: []metadata.SupportedFeature{{Name: c.registered.Feature, MaxSupportedVersion: c.registered.Level}},
		})
		var outdated []int32
		for id, pod := range snap.Pods {
			pod.Spec.Containers[0].Name = specs.ContainerName
			if id != c.node {
				releases[id], pod.Spec.Containers[0].Image = 5, "highwater:0.5.0"
			} else if c.sameImage {
				pod.Spec.Containers[0].Image = "highwater:0.5.0"
			}
			if id != c.node || !c.replaced {
				outdated = append(outdated, id)
			}
		}
		snap.RS.Status.Format = features.Format(snap, releases)
		if c.reports != 0 {
			releases[c.node] = c.reports
		}
		notes, got := &findings.Log{}, ""
		if features.NeedsFullRestart(notes, snap, releases, outdated) {
			got = notes.Progress[0].Reason
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
