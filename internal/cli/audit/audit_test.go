package audit

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type (
	ids    = gatetest.IDs
	epochs = []nodeapi.EpochStart
	result = session.NodeResult[nodeapi.Broker]
)

// consistent has the partition t0 on brokers 0, 1 and 2 of 4. Broker 2 is fenced and outside the ISR.
func consistent() *sample {
	c := clitest.New(gatetest.Image(gatetest.Partition{Replicas: ids{0, 1, 2}, ISR: ids{0, 1}}), 4, 2)
	return &sample{metadata: c.Metadata, rs: c.ReplicaSet, partitions: c.Partitions(), views: c.Views()}
}

func (s *sample) replica(broker int32) *nodeapi.Replica {
	return &s.views[broker].Value.Replicas[0]
}

func TestChecks(t *testing.T) {
	flapping := []hwv1alpha1.ReplicaStatus{{ID: 2, Flapping: &hwv1alpha1.ReplicaFlapping{}}}
	diverge := func(s *sample) { s.replica(1).Epochs = epochs{{Epoch: 0, Offset: 0}, {Epoch: 1, Offset: 90}} }
	for name, c := range map[string]struct {
		disturb func(*sample)
		want    string
	}{
		"nothing":              {func(*sample) {}, ""},
		"ISR in another order": {func(s *sample) { s.partitions[0].Status.ISR = []int32{1, 0} }, ""},
		"stale ISR": {func(s *sample) { s.partitions[0].Status.ISR = []int32{0, 1, 2} },
			"StatusStale Partition t0: ISR is 0,1,2, committed 0,1"},
		"stale ISR while flapping": {func(s *sample) { s.partitions[0].Status.ISR, s.partitions[0].Status.Replicas = []int32{0}, flapping }, ""},
		"stale leader while flapping": {func(s *sample) {
			s.partitions[0].Status.Leader, s.partitions[0].Status.Replicas = new(int32(1)), flapping
		},
			"StatusStale Partition t0: leader is 1, committed 0"},
		"unobserved spec": {func(s *sample) { s.partitions[0].Generation = 2 },
			"StatusStale Partition t0: the operator has not observed generation 2"},
		"stale broker state": {func(s *sample) { s.rs.Status.Nodes[2].State = hwv1alpha1.NodeUnfenced },
			"StatusStale ReplicaSet logs: broker 2 is Unfenced, committed Fenced"},
		"stale Topic": {func(s *sample) {
			s.topics = []hwv1alpha1.Topic{{Status: hwv1alpha1.TopicStatus{TopicID: s.partitions[0].Status.TopicID, Partitions: 3}}}
			s.topics[0].Name = "t0"
		}, "StatusStale Topic t0: the number of partitions is 3, committed 1"},
		"deposed leader": {func(s *sample) { s.replica(2).Role, s.replica(2).Leader = nodeapi.RoleLeader, 2 },
			"ReplicaStale t0/0 on broker 2: it still acts as leader; leader is 2, committed 0"},
		"missing on an active broker": {func(s *sample) { s.views[1] = result{} },
			"ReplicaMissing t0/0 on broker 1: the broker is active, but has not opened the replica"},
		"missing on a fenced broker": {func(s *sample) { s.views[2] = result{} }, ""},
		"unreachable broker":         {func(s *sample) { s.views[1] = result{Err: errors.New("down")} }, ""},
		"unassigned": {func(s *sample) { s.views[3] = s.views[1] },
			"ReplicaUnassigned t0/0 on broker 3: the partition is assigned to other brokers"},
		"short log in the ISR": {func(s *sample) { s.replica(1).LogEndOffset = 99 },
			"RecordsMissing t0/0 on broker 1: it is in the ISR, but its log ends at 99 and the high watermark is 100"},
		"short log outside the ISR": {func(s *sample) { s.replica(2).LogEndOffset = 0 }, ""},
		"diverged": {diverge,
			"LogDiverged t0/0 on broker 1: offset 90 is from leader epoch 1, but from epoch 0 on the leader"},
		"diverged above the high watermark": {func(s *sample) { diverge(s); s.replica(1).HighWatermark = 90 }, ""},
		"epochs differ by compaction":       {func(s *sample) { diverge(s); s.replica(1).Compacted = true }, ""},
		"epochs differ by retention": {func(s *sample) {
			s.replica(0).Epochs = epochs{{Epoch: 0, Offset: 0}, {Epoch: 1, Offset: 40}}
			s.replica(1).Epochs, s.replica(1).LogStartOffset = epochs{{Epoch: 1, Offset: 60}}, 60
		}, ""},
	} {
		s := consistent()
		c.disturb(s)
		got := ""
		for _, f := range compare(s).differences {
			got += fmt.Sprintf("%s %s: %s", f.Check, f.Subject, f.Detail)
		}
		if got != c.want {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

// run audits a cluster that disturb changes for each second, and returns the report and the seconds taken.
func run(t *testing.T, disturb func(s *sample, second int)) (*Report, int) {
	t.Helper()
	suspects := tracker{settle: 10 * time.Second}
	for second := range 100 {
		s := consistent()
		disturb(s, second)
		if suspects.update(compare(s), clitest.Now.Add(time.Duration(second)*time.Second)) {
			return summarize(s, &suspects), second
		}
	}
	t.Fatal("the audit did not end")
	return nil, 0
}

func TestOnlyLastingDifferencesAreFindings(t *testing.T) {
	staleUntil := func(s *sample, second, object, until int) {
		p := *s.partitions[0].DeepCopy()
		p.Name, p.Spec.Topic = fmt.Sprint("p", object), "t0"
		if second < until {
			p.Status.Leader = new(int32(1))
		}
		s.partitions = append(s.partitions, p)
	}
	for name, c := range map[string]struct {
		disturb func(*sample, int)
		result  Result
		seconds int
	}{
		"consistent":         {func(*sample, int) {}, Consistent, 0},
		"status is late":     {func(s *sample, second int) { staleUntil(s, second, 0, 9) }, Consistent, 9},
		"status never comes": {func(s *sample, second int) { staleUntil(s, second, 0, 100) }, Inconsistent, 10},
		"operator works through a backlog": {func(s *sample, second int) {
			for object := range 5 {
				staleUntil(s, second, object, 8*(object+1))
			}
		}, Consistent, 40},
		"follower is always read before the leader": {func(s *sample, second int) {
			s.replica(1).LogEndOffset += ident.Offset(10 * second)
			s.replica(0).HighWatermark += ident.Offset(10*second + 5)
		}, Consistent, 1},
		"follower is stuck while the leader advances": {func(s *sample, second int) {
			s.replica(0).HighWatermark += ident.Offset(1 + second)
		}, Inconsistent, 10},
		"suspect stops responding": {func(s *sample, second int) {
			if s.replica(1).LogEndOffset = 0; second == 3 {
				s.views[1] = result{Err: errors.New("down")}
			}
		}, Incomplete, 3},
	} {
		if r, seconds := run(t, c.disturb); r.Result != c.result || seconds != c.seconds {
			t.Errorf("%s: %s after %d s, want %s after %d s: %+v", name, r.Result, seconds, c.result, c.seconds, r)
		}
	}
}

func TestEveryCheckHasARemedy(t *testing.T) {
	if i := slices.IndexFunc(checks, func(c Check) bool { return remedies[c] == "" }); i >= 0 {
		t.Errorf("%s has no remedy", checks[i])
	}
}
