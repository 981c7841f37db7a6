package rollout

import (
	"slices"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Schedule divides the outdated nodes into those to restart now and those that wait. A node in replacing gets its new pod
// together with its new volume: that saves a restart, and its old volume may not be reachable from where the new pod runs.
func Schedule(notes *findings.Log, snap observed.Snapshot, view disruption.View, window disruption.Window, outdated, replacing []int32) (due, deferred []int32) {
	var waiting, withVolume []int32
	for _, id := range outdated {
		switch {
		case urgent(snap, view, id):
			due = append(due, id)
			continue
		case slices.Contains(replacing, id):
			withVolume = append(withVolume, id)
		case window.Closed && !snap.RS.Spec.Paused:
			waiting = append(waiting, id)
		default:
			due = append(due, id)
			continue
		}
		if deferred = append(deferred, id); !observed.IsReady(snap.Pods[id]) {
			notes.RecheckAfter(findings.BlockedPoll) // It becomes urgent unless it recovers.
		}
	}
	if len(waiting) > 0 {
		window.ReportWaiting(notes, "the restart of nodes "+findings.ListIDs(waiting))
	}
	if len(withVolume) > 0 {
		notes.Explain("the restart of nodes " + findings.ListIDs(withVolume) + " waits for the replacement of their volumes")
	}
	return due, deferred
}

// urgent reports whether an outdated pod does not work, was told to restart, or holds up a change of the voter set, during
// which no pod can be evicted.
func urgent(snap observed.Snapshot, view disruption.View, id int32) bool {
	pod := snap.Pods[id]
	node, _ := snap.Node(id)
	working := view.Health[id] != gate.Broken && (observed.IsReady(pod) || observed.RecentlyReady(pod, snap.Now))
	return !working || specs.RestartRequested(snap.RS, pod) || specs.NodeOf(snap.RS, id, pod).Role != node.Role
}
