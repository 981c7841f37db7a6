package status

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func healthy() Input { return Input{Snapshot: fixture.Healthy()} }

// As for Partitions: reckoned again from the same facts a status is the same, and every combination of condition,
// status and reason is in the table.
func TestStatusIsAFixedPointOfTheFacts(t *testing.T) {
	more := map[string]func(*Input){
		"a restart is recorded": func(in *Input) { in.Operations.Disruptions = []hwv1alpha1.Disruption{{NodeID: 1, PodUID: "a"}} },
		"a replacement pod would be rejected": func(in *Input) {
			in.Notes.Rejected = []findings.Rejection{{Write: findings.Write{Verb: findings.Replace, Kind: "Pod", Name: "logs-0"}}}
		},
		"the voters change": func(in *Input) {
			in.Voters = voters.Step{Reason: hwv1alpha1.ReasonVoterCatchingUp, Message: "voter 1003 is behind"}
		},
		"installs ended": func(in *Input) {
			ended := &cluster.InstallEnd{At: time.Unix(12, 5), Bytes: 9, Duration: time.Second}
			in.Metadata = map[int32]cluster.NodeMetadata{0: {Told: nodeapi.MetadataCurrent, EndsUpTo: 4, Installs: []cluster.Install{
				{ID: ident.UUID{3}, SnapshotID: "s", StartedAt: time.Unix(9, 7), End: ended},
				{ID: ident.UUID{4}, SnapshotID: "t", StartedAt: time.Unix(9, 7), End: ended},
			}}}
		},
		"starting":   func(in *Input) { in.State, in.Quorum = cluster.State{Leader: ident.NoNode}, nil },
		"removing":   func(in *Input) { in.Operations.Removing = []int32{2} },
		"hibernated": func(in *Input) { in.Hibernating, in.Pods = true, nil },
		"operations": func(in *Input) {
			in.Operations.Rollout = &hwv1alpha1.RolloutStatus{TotalNodes: 6}
			in.Notes.Report(hwv1alpha1.ReasonRollBlocked, "summary", "message")
		},
		"volumes grow":    func(in *Input) { in.Growth.InProgress = []string{"data-logs-0 to 2Gi"} },
		"volumes may not": func(in *Input) { in.Growth.Rejected, in.Growth.Cause = []string{"data-logs-1"}, "no" },
		"namespace going": func(in *Input) { in.Notes.NamespaceTerminating = true },
		"volume lost":     func(in *Input) { in.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "lost") },
		"name taken":      func(in *Input) { in.Notes.AddProblem(hwv1alpha1.ReasonNameTaken, "taken") },
		"foreign volume":  func(in *Input) { in.Notes.AddProblem(hwv1alpha1.ReasonVolumeIdentityMismatch, "foreign") },
		"a node was never seen": func(in *Input) {
			c := in.Claims[1]
			c.Formatted = false
			in.Claims[1] = c
		},
	}
	troubles := map[string]func(*Input){}
	for name, apply := range fixture.Troubles {
		troubles[name] = func(in *Input) { apply(&in.Snapshot) }
	}
	rapid.Check(t, func(t *rapid.T) {
		in := healthy()
		if rapid.Bool().Draw(t, "healthy before") {
			in.RS.Status = Compute(in)
		}
		for _, all := range []map[string]func(*Input){troubles, more} {
			for _, name := range slices.Sorted(maps.Keys(all)) {
				// A record can't be committed to metadata that is not known.
				if in.State.Image != nil && rapid.IntRange(0, 4).Draw(t, name) == 0 {
					all[name](&in)
				}
			}
		}
		first := Compute(in)
		in.RS.Status = first
		in.Now = time.Unix(200, 0)
		if second := Compute(in); !equality.Semantic.DeepEqual(first, second) {
			t.Fatalf("reckoned once:  %+v\nreckoned again: %+v", first, second)
		}
		if told := events(in, &first, &first); len(told) > 0 {
			t.Fatalf("no difference, and events: %+v", told)
		}
	})
}

func TestAfterAStartOfTheOperatorTheStatusStaysAsItWas(t *testing.T) {
	in := healthy()
	in.RS.Status = Compute(in)
	in.State, in.Quorum = cluster.State{Leader: ident.NoNode, Epoch: ident.UnknownEpoch}, nil
	if again := Compute(in); !equality.Semantic.DeepEqual(in.RS.Status, again) {
		t.Errorf("before the metadata was read:\nwas %+v\nis  %+v", in.RS.Status, again)
	}
}

// Twenty nodes install at once: the message names some, and how many more.
func TestMessageOfManyInstallsNamesAFew(t *testing.T) {
	in := healthy()
	in.RS.Spec.Replicas = 20
	in.Nodes = specs.Nodes(in.RS)
	in.Metadata = map[int32]cluster.NodeMetadata{}
	for id := range int32(20) {
		in.Metadata[id] = cluster.NodeMetadata{Installs: []cluster.Install{{
			ID: ident.UUID{byte(id)}, SnapshotID: "00000000000000000090-0000000002", Bytes: 5 << 20, TotalBytes: 40 << 20, BytesPerSecond: 1 << 20,
			Failures: []cluster.InstallFailure{{Reason: nodeapi.InstallLeaderLost}},
		}}}
	}
	next := Compute(in)
	condition := meta.FindStatusCondition(next.Conditions, hwv1alpha1.ReplicaSetSnapshotInstalling)
	if condition.Status != metav1.ConditionTrue || !strings.HasPrefix(condition.Message, "node 0 (pod logs-0): snapshot 00000000000000000090-0000000002, 5.0 MiB of 40.0 MiB (12%), 1.0 MiB/s, restarted after LeaderLost; ") ||
		!strings.HasSuffix(condition.Message, "; and 14 more") {
		t.Errorf("%+v", condition)
	}
	if told := events(in, &hwv1alpha1.ReplicaSetStatus{}, &next); len(told) < 40 {
		t.Errorf("%d events of 20 installs that failed once", len(told))
	}
}

func TestProgressOrderRanksEveryReason(t *testing.T) {
	for _, row := range hwv1alpha1.ConditionTable {
		if row.Type == hwv1alpha1.ReplicaSetProgressing && row.Status == metav1.ConditionTrue && !slices.Contains(progressOrder, row.Reason) {
			t.Errorf("%s has no rank", row.Reason)
		}
	}
}

func TestOnlyUnplannedFencingIsAWarning(t *testing.T) {
	for shutdown, warning := range map[int8]bool{metadata.NoShutdownChange: true, metadata.ControlledShutdown: false} {
		in := healthy()
		in.RS.Status = Compute(in)
		fixture.Commit(&in.Snapshot, &metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 1, Fenced: metadata.Fence, InControlledShutdown: shutdown})
		if got := Events(in, new(Compute(in))); len(got) != 1 || got[0].Warning != warning {
			t.Errorf("shutdown change %d: %+v", shutdown, got)
		}
	}
}

func TestUnplannedFencingInARackReportsWaitingConsumers(t *testing.T) {
	const stopped = "it stopped or missed its heartbeats"
	for name, c := range map[string]struct {
		rack     *string
		shutdown int8
		want     string
	}{
		"no rack":  {nil, metadata.NoShutdownChange, stopped},
		"rack":     {new("b"), metadata.NoShutdownChange, stopped + "; if its host hangs, consumers in rack b that read from it as a follower wait for their request timeout"},
		"shutdown": {new("b"), metadata.ControlledShutdown, "it shut down"},
	} {
		in := healthy()
		fixture.Commit(&in.Snapshot, &metadata.RegisterBrokerRecord{BrokerID: 1, BrokerEpoch: 2, Rack: c.rack})
		in.RS.Status = Compute(in)
		fixture.Commit(&in.Snapshot, &metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 2, Fenced: metadata.Fence, InControlledShutdown: c.shutdown})
		if got := Events(in, new(Compute(in))); len(got) != 1 || !strings.HasSuffix(got[0].Message, c.want) {
			t.Errorf("%s: got %+v, want 1 event that ends with %q", name, got, c.want)
		}
	}
}
