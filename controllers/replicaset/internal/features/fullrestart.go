package features

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/release"
)

// NeedsFullRestart reports a cluster that is too old for a rolling update, or may be. The caller must then stop no pod.
// outdated lists the nodes that a rolling update would restart.
func NeedsFullRestart(notes *findings.Log, snap observed.Snapshot, releases Releases, outdated []int32) bool {
	// Once the cluster has the previous release's format, only an update can have brought in an old release, and it can be reverted.
	if snap.FormatVersion() >= release.Previous || len(releases) == 0 {
		return false
	}
	old := releases.Before(release.Previous)
	var unidentified []int32
	for _, id := range releases.unknown(snap) {
		broker, registered := snap.State.Image.Broker(ident.NodeID(id))
		switch {
		case !slices.Contains(outdated, id), releases.includeImageOf(snap, id): // Another node reports for this image.
		case registered: // A broker that is down returns with the release that it registered with.
			if runs := release.Of(broker.Features); runs != 0 && runs < release.Previous {
				old = append(old, id)
			}
		case observed.IsReady(snap.Pods[id]):
			unidentified = append(unidentified, id)
		}
	}
	switch {
	case len(old) > 0:
		slices.Sort(old)
		notes.Report(hwv1alpha1.ReasonFullRestartRequired, "", "nodes %s run a release before %s, which cannot run together with %s, so no pod is restarted; "+
			"set spec.image to release %[3]s and spec.hibernate to true, wait for the reason Hibernated, and set spec.hibernate to false",
			findings.ListIDs(old), release.Previous, release.Current)
	case len(unidentified) > 0:
		notes.Report(hwv1alpha1.ReasonRollBlocked, "Blocked", "waiting for nodes %s to report their release", findings.ListIDs(unidentified))
	}
	return len(old)+len(unidentified) > 0
}

// includeImageOf reports whether a node has the same image as one whose release is known.
func (r Releases) includeImageOf(snap observed.Snapshot, node int32) bool {
	image := apiview.ContainerImage(snap.Pods[node], specs.ContainerName)
	for id := range r {
		if apiview.ContainerImage(snap.Pods[id], specs.ContainerName) == image {
			return true
		}
	}
	return false
}
