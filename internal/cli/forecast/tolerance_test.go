package forecast

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestATopicThatWouldPauseDuringRestartsIsAWarning(t *testing.T) {
	rs := newReplicaSet(3)
	rs.Spec.Defaults = &hwv1alpha1.Defaults{MinInSyncReplicas: new(int32(1))}
	single, pair, triple := pinned("single", 0), pinned("pair", 0, 1), pinned("triple", 0, 1, 2)
	single.Spec.MinInSyncReplicas, pair.Spec.MinInSyncReplicas, triple.Spec.MinInSyncReplicas = nil, nil, nil
	f := newFixture(t, rs, single, pair, triple)
	plan := f.plan(f.spec(func(s *spec) { s.Defaults = nil }))
	f.equal([]Notice{{
		Object: "Partition/pair", Reason: hwv1alpha1.EventOutageExpected,
		Message: "topic pair needs all 2 replicas in sync, so writes with acks=all pause during each restart; " +
			"add a replica, or set spec.minInSyncReplicas to 1 to accept fewer copies",
	}}, plan.Warnings)
	if restarted := plan.Targets(RestartPod); len(restarted) > 0 {
		t.Errorf("the new default restarts %v", restarted)
	}
}
