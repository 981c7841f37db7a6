package groups

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
)

type leaderResult = session.NodeResult[nodeapi.QueueList]

// workers is the id of the group that observedQueues has. JSON cannot represent it.
const workers = "work\x1b\xff"

// observedQueues has a group with locks in orders/0 and 1, which has not started in orders/2. Its leaders also report
// a group and a topic that the client may not see, and a partition that they no longer lead.
func observedQueues(t *testing.T) *queueObservation {
	window := func(group string, topic byte, index int32, locked int) nodeapi.Queue {
		return nodeapi.Queue{Group: group, TopicID: ident.UUID{topic}, Index: index, Locked: locked}
	}
	response := func(windows ...nodeapi.Queue) (result leaderResult) {
		encoded, err := json.Marshal(nodeapi.QueueList{Queues: windows})
		if err = errors.Join(err, json.Unmarshal(encoded, &result.Value)); err != nil {
			t.Fatal(err)
		}
		return result
	}
	offset := func(partition int32, start, lag int64) kadm.ShareOffset {
		return kadm.ShareOffset{Topic: "orders", TopicID: kadm.TopicID{1}, Partition: partition, StartOffset: start, Lag: lag}
	}
	archiveOf := func(index int32) session.GroupPartition {
		return session.GroupPartition{Group: workers, Topic: "orders", ID: ident.TopicPartition{Topic: ident.UUID{1}, Index: index}}
	}
	failing := window(workers, 1, 1, 1)
	failing.Archiving = 2
	failing.Blocked = &nodeapi.QueueBlock{Reason: nodeapi.QueueDeadLetterFailing, Offset: 7, Message: "create it\x1b"}
	return &queueObservation{
		listing: listing{listed: kadm.ListedGroups{workers: {Group: workers, State: "Stable", Coordinator: 2}}},
		described: kadm.DescribedShareGroups{workers: {GroupState: "Stable", Members: []kadm.ShareGroupMember{
			{MemberID: "m1", ClientID: "app", ClientHost: "/10.0.0.1", Assignment: kadm.TopicsSet{"orders": {0: {}, 1: {}}}},
		}}},
		offsets: kadm.DescribedShareGroupsOffsets{workers: {Offsets: kadm.ShareOffsets{
			"orders": {0: offset(0, 4, 6), 1: offset(1, 7, 15), 2: offset(2, -1, -1)},
		}}},
		archives: map[session.GroupPartition]share.Archive{
			archiveOf(0): {{First: 1, Last: 2}}, archiveOf(1): {{First: 0, Last: 5, Unlisted: 1}}, archiveOf(2): nil,
		},
		topics: kadm.TopicDetails{
			"orders": {Partitions: kadm.PartitionDetails{0: {Leader: 0}, 1: {Leader: 1}, 2: {Leader: 1}}},
		},
		ages: observedAges{known: nodeapi.Ages{
			{Topic: "orders", Offset: 4, Uncommitted: true}: time.Second, {Topic: "orders", Partition: 1, Offset: 7, Uncommitted: true}: 5 * time.Minute,
		}},
		leaders: map[int32]leaderResult{
			0: response(window(workers, 1, 0, 4), window(workers, 1, 1, 100), window(workers, 2, 0, 100)),
			1: response(failing, window("other-tenant", 1, 2, 100)),
		},
	}
}

func TestQueuesShowOnlyTheLocksOfTheClientsPartitions(t *testing.T) {
	report := observedQueues(t).report()
	var out strings.Builder
	renderQueues(&out, report.Queues)
	renderQueue(&out, report.Queues[0])
	want := `GROUP          STATE    MEMBERS   LAG   LAG-TIME   LOCKED   PENDING-DEAD-LETTERS   ARCHIVED   BLOCKED             TOPICS
work\x1b\xff   Stable   1         21    5m         5        2                      3          DeadLetterFailing   orders
Group:         work\x1b\xff
State:         Stable
Coordinator:   broker 2
Lag:           21
Lag time:      5m

MEMBER   CLIENT   HOST        ASSIGNMENT
m1       app      /10.0.0.1   orders:0,1

TOPIC    PARTITION   LEADER   START   LAG   LAG-TIME   LOCKED   PENDING-DEAD-LETTERS   ARCHIVED   BLOCKED
orders   0           0        4       6     1s         4        0                      2          -
orders   1           1        7       15    5m         1        2                      1          DeadLetterFailing
orders   2           1        -       -     -          0        0                      0          -

Blocked:
  - orders/1 at offset 7: create it\x1b
`
	if diff := cmp.Diff(want, out.String()); diff != "" || len(report.Problems) > 0 {
		t.Errorf("%s\nproblems: %q", diff, report.Problems)
	}
}

func TestAQueueWithoutAnAgeHasANote(t *testing.T) {
	o := observedQueues(t)
	o.ages = observedAges{}
	if diff := cmp.Diff([]string{"the lag time of orders:0,1 is unknown: no leader reported it"}, o.report().Notes); diff != "" {
		t.Error(diff)
	}
}

func TestAReportWithoutLocksHasOnlyItsOtherProblems(t *testing.T) {
	o := observedQueues(t)
	o.leaders, o.topics, o.described, o.withoutLocks = nil, nil, nil, true
	if problems := o.report().Problems; len(problems) != 1 || !strings.Contains(problems[0], "the members of group") {
		t.Errorf("got %q, want only the unknown members", problems)
	}
}

func TestWhatABrokerDoesNotReportIsUnknown(t *testing.T) {
	for _, c := range []struct {
		problem, row string
		fail         func(*queueObservation)
	}{
		{"broker 1 are unknown: too old (orders:1,2)", "1 21 5m unknown unknown 3 unknown orders", func(o *queueObservation) {
			o.leaders[1] = leaderResult{Err: errors.New("too old")}
		}},
		{"name a group (orders:2)", "1 21 5m unknown unknown 3 DeadLetterFailing orders", func(o *queueObservation) {
			o.leaders[1] = leaderResult{Value: nodeapi.QueueList{Queues: o.leaders[1].Value.Queues, Truncated: true}}
		}},
		{"no leader was found (orders:0,1,2)", "1 21 5m unknown unknown 3 unknown orders", func(o *queueObservation) {
			o.topics = nil
		}},
		{"has not loaded the group's state (orders:0)", "1 21 5m 1 unknown 3 DeadLetterFailing orders", func(o *queueObservation) {
			o.leaders[0].Value.Queues[0].Start = ident.UnknownOffset
		}},
		{"an end offset (orders:2)", "1 unknown unknown 5 2 unknown DeadLetterFailing orders", func(o *queueObservation) {
			o.offsets[workers].Offsets["orders"][2] = kadm.ShareOffset{Topic: "orders", Partition: 2, Lag: -1}
		}},
		{"the members of group", "unknown 21 5m 5 2 3 DeadLetterFailing orders", func(o *queueObservation) { o.described = nil }},
		{"the offsets of group", "1 unknown unknown unknown unknown unknown unknown -", func(o *queueObservation) { o.offsets = nil }},
	} {
		o := observedQueues(t)
		c.fail(o)
		report := o.report()
		var out strings.Builder
		renderQueues(&out, report.Queues)
		if !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), "Stable "+c.row) ||
			len(report.Problems) != 1 || !strings.Contains(report.Problems[0], c.problem) {
			t.Errorf("want %q because of %q; got\n%s%q", c.row, c.problem, &out, report.Problems)
		}
	}
}
