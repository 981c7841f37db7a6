package groups

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// observed has an empty classic group and a KIP-848 group that is handing over a partition.
func observed() *observation {
	commit := func(partition int32, at int64) kadm.OffsetResponse {
		return kadm.OffsetResponse{Offset: kadm.Offset{Topic: "orders", Partition: partition, At: at}}
	}
	return &observation{
		listing: listing{listed: kadm.ListedGroups{
			"audit":   {Group: "audit", GroupType: "classic", State: "Empty"},
			"billing": {Group: "billing", GroupType: "consumer", State: "Reconciling", Coordinator: 2},
		}},
		classic: kadm.DescribedGroups{"audit": {State: "Empty"}},
		consumer: kadm.DescribedConsumerGroups{"billing": {State: "Reconciling", AssignorName: "uniform", Members: []kadm.ConsumerGroupMember{
			{MemberID: "m1", ClientID: "app\x1b[2J", ClientHost: "/10.0.0.1", Assignment: kadm.TopicsSet{"orders": {0: {}, 1: {}, 2: {}}}, TargetAssignment: kadm.TopicsSet{"orders": {0: {}}}},
			{MemberID: "m2", InstanceID: new("static"), ClientID: "app", ClientHost: "/10.0.0.2"},
		}}},
		committed: kadm.FetchOffsetsResponses{
			"audit":   {Fetched: kadm.OffsetResponses{"orders": {0: commit(0, 99)}}},
			"billing": {Fetched: kadm.OffsetResponses{"orders": {0: commit(0, 4), 1: commit(1, 5), 2: commit(2, -1)}}},
		},
		ends: kadm.ListedOffsets{"orders": {0: {Offset: 10}, 1: {Offset: 20}, 2: {Offset: 30}}},
		ages: observedAges{known: nodeapi.Ages{{Topic: "orders", Offset: 4}: 90 * time.Second, {Topic: "orders", Partition: 1, Offset: 5}: 4 * time.Hour}},
	}
}

func TestGroupsShowMembersAndLag(t *testing.T) {
	report := observed().report()
	var out strings.Builder
	renderList(&out, report.Groups)
	renderGroup(&out, report.Groups[1])
	want := `GROUP     PROTOCOL   STATE         MEMBERS   LAG   LAG-TIME   TOPICS
audit     classic    Empty         0         0     0s         orders
billing   consumer   Reconciling   2         21    4h         orders
Group:         billing
Protocol:      consumer
State:         Reconciling
Assignor:      uniform
Coordinator:   broker 2
Lag:           21
Lag time:      4h

MEMBER   INSTANCE   CLIENT       HOST        ASSIGNMENT
m1       -          app\x1b[2J   /10.0.0.1   orders:0,1,2 (target: orders:0)
m2       static     app          /10.0.0.2   -

TOPIC    PARTITION   COMMITTED   END   LAG   LAG-TIME   MEMBER
orders   0           4           10    6     90s        m1
orders   1           5           20    15    4h         m1
orders   2           -           30    -     -          m1
`
	if diff := cmp.Diff(want, out.String()); diff != "" || len(report.Problems) > 0 {
		t.Errorf("%s\nproblems: %q", diff, report.Problems)
	}
}

func TestMarkersAndOpenTransactionsAreNoLag(t *testing.T) {
	o := observed()
	if diff := cmp.Diff(map[string]map[int32]int64{"orders": {0: 4, 1: 5}}, lowestOffsets(o.behind())); diff != "" {
		t.Error(diff)
	}
	o.tails = map[string]map[int32]nodeapi.Tail{"orders": {0: {HighWatermark: 10, Stable: 10, VisibleEnd: 4}, 1: {HighWatermark: 20, Stable: 8, VisibleEnd: 7}}}
	var out strings.Builder
	g := o.report().Groups[1]
	if renderGroup(&out, g); *g.Lag != 2 || !strings.HasSuffix(out.String(), "wait:\n  - orders/1 from offset 8\n") {
		t.Errorf("want a lag of 2 and 1 open transaction:\n%s", &out)
	}
}

func TestDeletedRecordsAndTieredMarkersAreNoLag(t *testing.T) {
	o := observed()
	o.tails = map[string]map[int32]nodeapi.Tail{"orders": {1: {LogStart: 17, HighWatermark: 20, Stable: 20, VisibleEnd: 20}}}
	o.ages.known[nodeapi.Position{Topic: "orders", Offset: 4}] = 0
	if g := o.report().Groups[1]; *g.Lag != 3 {
		t.Errorf("got a lag of %d, want 3", *g.Lag)
	}
}

func TestAnUnknownTermMakesTheLagUnknown(t *testing.T) {
	for problem, fail := range map[string]func(*observation){
		"the lag of orders:1 is unknown": func(o *observation) {
			o.ends["orders"][1] = kadm.ListedOffset{Offset: -1, Err: kerr.LeaderNotAvailable}
		},
		"no response from its coordinator": func(o *observation) { delete(o.committed, "billing") },
		"COORDINATOR_LOAD_IN_PROGRESS": func(o *observation) {
			o.committed["billing"] = kadm.FetchOffsetsResponse{Err: kerr.CoordinatorLoadInProgress}
		},
	} {
		o := observed()
		fail(o)
		if r := o.report(); r.Groups[1].Lag != nil || r.Groups[0].Lag == nil || len(r.Problems) != 1 || !strings.Contains(r.Problems[0], problem) {
			t.Errorf("want only the lag of billing to be unknown, because of %q; got %+v", problem, r)
		}
	}
}

func TestAnAgeThatNoLeaderReportsIsUnknown(t *testing.T) {
	o := observed()
	delete(o.ages.known, nodeapi.Position{Topic: "orders", Offset: 4})
	o.ages.unknown = nodeapi.AgeErrors{{Topic: "orders", Offset: 4}: io.EOF}
	r := o.report()
	if diff := cmp.Diff([]string{"the lag time of orders:0 is unknown: EOF"}, r.Notes); diff != "" {
		t.Error(diff)
	}
	var out strings.Builder
	renderList(&out, r.Groups)
	g := r.Groups[1]
	if g.LagSeconds != nil || *g.Partitions[1].LagSeconds != 4*3600 || len(r.Problems) > 0 || !strings.Contains(out.String(), "21    unknown") {
		t.Errorf("got %+v\n%s", r, &out)
	}
}

func TestAGroupThatWasNotDescribedIsStillListed(t *testing.T) {
	o := observed()
	delete(o.consumer, "billing")
	r := o.report()
	if g := r.Groups[1]; g.State != "Reconciling" || g.Members != nil || *g.Lag != 21 || len(r.Problems) != 1 || !strings.Contains(r.Problems[0], `members of group "billing" are unknown`) {
		t.Errorf("got %+v", r)
	}
}
