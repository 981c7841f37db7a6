package volumes

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// lossOf1002 is the state of voter 1002 after voter 1001 has lost its PVC and its pod.
type lossOf1002 []func(*observed.Snapshot)

func (edits lossOf1002) snapshot() observed.Snapshot {
	snap := fixture.Healthy()
	delete(snap.Claims, 1001)
	delete(snap.Pods, 1001)
	for _, edit := range edits {
		edit(&snap)
	}
	return snap
}

func claimRemoved(s *observed.Snapshot) { delete(s.Claims, 1002) }
func claimTerminating(s *observed.Snapshot) {
	s.Claims[1002].DeletionTimestamp = new(metav1.NewTime(s.Now))
}
func podRemoved(s *observed.Snapshot) { delete(s.Pods, 1002) }
func podTerminating(s *observed.Snapshot) {
	s.Pods[1002].DeletionTimestamp = new(metav1.NewTime(s.Now))
}
func podUnready(s *observed.Snapshot) { s.Pods[1002].Status.Conditions = nil }
func podPending(s *observed.Snapshot) {
	s.Pods[1002].Status = corev1.PodStatus{Phase: corev1.PodPending}
}
func voterLagging(s *observed.Snapshot) { s.Quorum.Voters[2].Lag = time.Minute }
func scaledAway(s *observed.Snapshot)   { s.Nodes = s.Nodes[:5] }
func leaderLost(s *observed.Snapshot)   { s.State.Reach, s.Quorum = cluster.NoLeader, nil }

func TestAVoterWhosePVCWasRemovedCountsOnlyWhileItVotes(t *testing.T) {
	for name, test := range map[string]struct {
		state lossOf1002
		lost  bool
	}{
		"ready":               {lossOf1002{claimRemoved}, false},
		"unready but current": {lossOf1002{claimRemoved, podUnready}, false},
		"unready and lagging": {lossOf1002{claimRemoved, podUnready, voterLagging}, true},
		"terminating":         {lossOf1002{claimRemoved, podTerminating}, true},
		"without a pod":       {lossOf1002{claimRemoved, podRemoved}, true},
		"without a leader":    {lossOf1002{claimRemoved, leaderLost}, true},
	} {
		if got := majorityLost(test.state.snapshot()); got != test.lost {
			t.Errorf("%s: majorityLost is %t, want %t", name, got, test.lost)
		}
	}
}

func TestARecoveryReadsANodeWhosePVCWasDeletedUntilItsPodStops(t *testing.T) {
	for name, test := range map[string]struct {
		state  lossOf1002
		source bool
	}{
		"PVC without a pod":                {lossOf1002{podRemoved}, true},
		"terminating PVC, unready pod":     {lossOf1002{claimTerminating, podUnready}, true},
		"terminating PVC, terminating pod": {lossOf1002{claimTerminating, podTerminating}, false},
		"no PVC, unready pod":              {lossOf1002{claimRemoved, podUnready}, true},
		"surplus voter":                    {lossOf1002{claimTerminating, scaledAway}, true},
		"no PVC, pending pod":              {lossOf1002{claimRemoved, podPending}, false},
		"no PVC, no pod":                   {lossOf1002{claimRemoved, podRemoved}, false},
	} {
		snap := test.state.snapshot()
		sources := recoverySources(snap, 1001)
		if got := slices.Contains(sources, observed.Address(snap.RS, 1002, specs.PortHTTP)); got != test.source {
			t.Errorf("%s: the sources are %v; want node 1002 among them: %t", name, sources, test.source)
		}
	}
}
