package partition

import (
	"slices"
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// otherClient is the admin API as Kafka's tools use it.
func (h *harness) otherClient() cluster.Admin {
	return h.cluster.Open(cluster.Target{}, func(cluster.Change) {}).Admin()
}

func (h *harness) alterAsOtherClient(set map[string]string, remove ...string) {
	if err := h.otherClient().AlterTopicConfig(h.t.Context(), "t", set, remove); err != nil {
		h.t.Fatal(err)
	}
	h.settle()
}

func (h *harness) changeSpec(fields string) {
	h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Spec, p.Generation = withSpec(h.t, 0, fields).Spec, p.Generation+1 })
	h.settle()
	h.settle() // as the commit of the change triggers
}

func (h *harness) expectConfig(key, want string) {
	h.t.Helper()
	if got, _ := h.cluster.Config("t", key); got != want {
		h.t.Errorf("%s is %q, want %q", key, got, want)
	}
}

// expectDrift checks that each DriftReverted event so far contains the corresponding text.
func (h *harness) expectDrift(want ...string) {
	h.t.Helper()
	var got []string
	seen := map[string]bool{} // the API server keeps one event per name
	for _, event := range h.api.events {
		if event.Reason == hwv1alpha1.EventDriftReverted && !seen[event.Name] {
			got, seen[event.Name] = append(got, event.Note), true
		}
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		h.t.Errorf("events %q, want %q", got, want)
	}
}

func TestRevertedConfigsAreReportedAndSpecChangesAreNot(t *testing.T) {
	h := newHarness(t)
	h.api.add(withSpec(t, 0, "retention: {time: 1h}, config: {compression.type: lz4}"))
	h.settle()
	h.changeSpec("retention: {time: 2h}, config: {compression.type: zstd, segment.ms: 1000}")
	h.changeSpec("retention: {time: 2h}, config: {compression.type: zstd}")
	h.expectDrift()

	const want = `: cleanup.policy from "compact,delete" to the default, compression.type from the default to "zstd", retention.ms from "5" to "7200000";`
	for range 2 {
		h.alterAsOtherClient(map[string]string{"retention.ms": "5", "cleanup.policy": "compact,delete"}, "compression.type")
		h.expectConfig("retention.ms", "7200000")
		h.expectConfig("compression.type", "zstd")
		h.expectConfig("cleanup.policy", "")
	}
	h.expectDrift(want, want)
}

func TestDriftIsReportedAfterAnOperatorCrash(t *testing.T) {
	h := newHarness(t)
	h.api.add(member(0, nil))
	h.settle()
	h.api.beforeRequest = func() error { return errCrash }
	h.alterAsOtherClient(map[string]string{"retention.ms": "5"})
	h.api.beforeRequest = func() error { return nil }
	h.settle()
	h.expectConfig("retention.ms", "")
	h.expectDrift(`retention.ms from "5"`)
}

func TestThrottlesAreLeftAloneUnlessTheSpecSetsThem(t *testing.T) {
	const leader, follower = topicconfig.LeaderThrottledReplicas, topicconfig.FollowerThrottledReplicas
	for _, adopted := range []bool{false, true} {
		h := newHarness(t)
		if adopted {
			h.cluster.MakeTopic(existingTopic(nil))
		}
		h.api.add(member(0, nil))
		h.settle()
		h.alterAsOtherClient(map[string]string{leader: "0:0", follower: "0:2"})
		h.expectConfig(leader, "0:0")

		h.changeSpec("config: {" + leader + ": '*'}")
		h.expectConfig(leader, "*")
		h.alterAsOtherClient(nil, leader)
		h.expectConfig(leader, "*")
		h.changeSpec("")
		h.expectConfig(leader, "")

		h.alterAsOtherClient(map[string]string{leader: "0:1"})
		h.expectConfig(leader, "0:1")
		h.expectConfig(follower, "0:2")
		h.expectDrift(leader + ` from the default to "*"`)
		if len(h.notes(hwv1alpha1.EventUnmanagedConfig)) > 0 {
			t.Errorf("adopted %t: a throttle was reported as unmanaged", adopted)
		}
	}
}

func TestReassignmentByAnotherClientIsRevertedOnlyIfItContradictsTheSpec(t *testing.T) {
	for _, c := range []struct {
		spec     string
		to, want []int32
		events   []string
	}{
		{"replicationFactor: 2", []int32{1, 2}, []int32{1, 2}, nil},
		{"replicationFactor: 2", []int32{0, 1, 2}, []int32{0, 1}, []string{"a reassignment to brokers 0, 1, 2 that"}},
		{"replicationFactor: null, assignment: [0, 1]", []int32{1, 2}, []int32{0, 1}, []string{"to brokers 1, 2 that contradicts the spec, to brokers 0, 1;"}},
	} {
		h := newHarness(t)
		h.api.add(withSpec(t, 0, c.spec))
		h.settle()
		if err := h.otherClient().Reassign(t.Context(), "t", 0, c.to); err != nil {
			t.Fatal(err)
		}
		h.settle()
		if got, _ := h.cluster.Partition("t", 0); !slices.Equal(brokerlist.Of(got.Target()), c.want) {
			t.Errorf("%s, reassigned to %v: the target is %v, want %v", c.spec, c.to, got.Target(), c.want)
		}
		h.changeSpec("replicationFactor: null, assignment: [2, 0]")
		h.expectDrift(c.events...)
	}
}

func TestAdoptionNeverEnablesUncleanElections(t *testing.T) {
	const key = topicconfig.UncleanLeaderElectionEnable
	h := newHarness(t)
	h.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: key, Value: new("true")})
	h.cluster.MakeTopic(existingTopic(map[string]string{key: "false"}))
	h.api.add(member(0, nil))
	h.settle()
	h.expectConfig(key, "false")
}
