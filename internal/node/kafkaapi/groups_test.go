package kafkaapi

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// oneShard coordinates every group in one shard whose writes commit immediately, or fails with unavailable.
type oneShard struct {
	shard       *group.Shard
	unavailable *kerr.Error
}

func (o *oneShard) Find(*metadata.Image, string) (ident.NodeID, bool) { return 0, o.unavailable == nil }

func (o *oneShard) DoPartition(_ int32, f func(*group.Shard, group.Time)) *kerr.Error {
	return o.Do("", f)
}

func (o *oneShard) Do(_ string, f func(*group.Shard, group.Time)) *kerr.Error {
	if o.unavailable != nil {
		return o.unavailable
	}
	for f(o.shard, group.Time{}); o.shard.NextWrite(group.Time{}) != nil; {
		o.shard.Committed()
	}
	for _, reply := range o.shard.TakeReplies() {
		reply()
	}
	return nil
}

func (o *oneShard) Each(f func(*group.Shard)) (loading int) {
	if o.unavailable != nil {
		return 1
	}
	f(o.shard)
	return 0
}

// hidden denies every operation on the cluster and on resources named secret.
type hidden struct{}

func (hidden) Authorize(_ wire.Principal, _ wire.Operation, r wire.Resource) bool {
	return r.Name != "secret" && r != wire.ClusterResource
}

// groupsTest has the topics orders and secret. The groups g and secret have committed offset 7 in both.
type groupsTest struct {
	*testBroker
	t *testing.T
	*oneShard
}

func newGroupsTest(t *testing.T) *groupsTest {
	b := &groupsTest{testBroker: newTestBroker(t), t: t}
	b.oneShard = b.groupCoordinator
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nodetest.WithNode1)...)
	b.Apply(nodetest.TopicRecords("secret", ident.UUID{9, 9}, 1, nodetest.WithNode1)...)
	b.shard = group.NewShard(group.Config{
		Timing: group.DefaultTiming(), Memory: membudget.NewQuota(1 << 20), NewID: func() ident.UUID { return ident.UUID{1} },
	})
	b.shard.Activate(group.Time{}, group.TopicsOf(b.Committed))
	for _, id := range []string{"g", "secret"} {
		b.send(wire.AllowAll{}, commitToBoth(id, 7))
	}
	return b
}

func (b *groupsTest) send(authorizer wire.Authorizer, body kmsg.Request) kmsg.Response {
	b.t.Helper()
	return roundTrip(b.t, Backends{Broker: b.Broker, Authorizer: authorizer}, wire.External, wire.Anonymous, body)
}

func commitToBoth(id string, offset int64) *kmsg.OffsetCommitRequest {
	partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}
	return &kmsg.OffsetCommitRequest{Version: 9, Group: id, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "secret", Partitions: partitions}, {Topic: "orders", Partitions: partitions},
	}}
}

// expectOffsets sends an OffsetFetch for group g in the form of versions 1 to 7.
func (b *groupsTest) expectOffsets(authorizer wire.Authorizer, version int16, topics []kmsg.OffsetFetchRequestTopic, want ...string) {
	b.t.Helper()
	var got []string
	for _, t := range b.send(authorizer, &kmsg.OffsetFetchRequest{Version: version, Group: "g", Topics: topics}).(*kmsg.OffsetFetchResponse).Topics {
		got = append(got, fmt.Sprintf("%s %d code %d", t.Topic, t.Partitions[0].Offset, t.Partitions[0].ErrorCode))
	}
	if !slices.Equal(got, want) {
		b.t.Errorf("version %d: got %q, want %q", version, got, want)
	}
}

var fetchBoth = []kmsg.OffsetFetchRequestTopic{{Topic: "secret", Partitions: []int32{0}}, {Topic: "orders", Partitions: []int32{0}}}

func TestOffsetsAreAuthorizedPerTopic(t *testing.T) {
	b := newGroupsTest(t)
	deletion := &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: "secret", Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)}}}
	subscription := &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", SubscribedTopicNames: []string{"secret"}}
	if resp := b.send(hidden{}, deletion).(*kmsg.OffsetDeleteResponse); resp.Topics[0].Partitions[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
		t.Errorf("OffsetDelete: %+v", resp)
	}
	for _, req := range []kmsg.Request{commitToBoth("g", 8), subscription} {
		if resp := b.send(hidden{}, req); !hasCode(resp, kerr.TopicAuthorizationFailed) {
			t.Errorf("%T: %+v", req, resp)
		}
	}
	b.expectOffsets(wire.AllowAll{}, 7, nil, "orders 8 code 0", "secret 7 code 0")
	b.expectOffsets(hidden{}, 7, nil, "orders 8 code 0")
	b.expectOffsets(hidden{}, 7, fetchBoth, "orders 8 code 0", "secret -1 code 29")
	b.expectOffsets(hidden{}, 7, fetchBoth[:1], "secret -1 code 29")
}

func TestOffsetsByTopicID(t *testing.T) {
	b := newGroupsTest(t)
	secret, unknown := ident.UUID{9, 9}, ident.UUID{7, 7}
	commit := &kmsg.OffsetCommitRequest{Version: 10, Group: "g", Generation: -1}
	var asked []kmsg.OffsetFetchRequestGroupTopic
	for _, id := range []ident.UUID{nodetest.OrdersID, secret, unknown, {}} {
		partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: 8}}
		commit.Topics = append(commit.Topics, kmsg.OffsetCommitRequestTopic{TopicID: id, Partitions: partitions})
		asked = append(asked, kmsg.OffsetFetchRequestGroupTopic{TopicID: id, Partitions: []int32{0}})
	}
	want := map[ident.UUID]int16{
		nodetest.OrdersID: 0, secret: kerr.TopicAuthorizationFailed.Code,
		unknown: kerr.UnknownTopicID.Code, {}: kerr.UnknownTopicID.Code,
	}
	codes := map[ident.UUID]int16{}
	for _, topic := range b.send(hidden{}, commit).(*kmsg.OffsetCommitResponse).Topics {
		codes[topic.TopicID] = topic.Partitions[0].ErrorCode
	}
	if !maps.Equal(codes, want) {
		t.Errorf("OffsetCommit: got %v, want %v", codes, want)
	}
	b.expectOffsets(wire.AllowAll{}, 7, nil, "orders 8 code 0", "secret 7 code 0")

	for _, topics := range [][]kmsg.OffsetFetchRequestGroupTopic{asked, nil} {
		if clear(codes); topics == nil {
			want = map[ident.UUID]int16{nodetest.OrdersID: 0}
		}
		fetch := &kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{
			{Group: "g", MemberEpoch: -1, Topics: topics},
		}}
		fetched := b.send(hidden{}, fetch).(*kmsg.OffsetFetchResponse).Groups[0].Topics
		for _, topic := range fetched {
			codes[topic.TopicID] = topic.Partitions[0].ErrorCode
		}
		if !maps.Equal(codes, want) || fetched[0].Partitions[0].Offset != 8 {
			t.Errorf("OffsetFetch: got %+v, want offset 8 and the codes %v", fetched, want)
		}
	}
}

func TestDeleteGroupsExplainsOnlyItsErrors(t *testing.T) {
	b := newGroupsTest(t)
	req := &kmsg.DeleteGroupsRequest{Version: 3, Groups: []string{"g", "unknown"}}
	results := b.send(wire.AllowAll{}, req).(*kmsg.DeleteGroupsResponse).Groups
	if results[0].ErrorMessage != nil || results[1].ErrorCode == 0 || results[1].ErrorMessage == nil {
		t.Errorf("%+v", results)
	}
}

func TestListGroupsOmitsWhatTheClientMayNotDescribe(t *testing.T) {
	b := newGroupsTest(t)
	for _, c := range []struct {
		authorizer wire.Authorizer
		states     []string
		want       int
	}{{wire.AllowAll{}, nil, 2}, {hidden{}, nil, 1}, {hidden{}, []string{" EMPTY"}, 1}, {wire.AllowAll{}, []string{"Stable"}, 0}} {
		if got := b.send(c.authorizer, &kmsg.ListGroupsRequest{Version: 5, StatesFilter: c.states}).(*kmsg.ListGroupsResponse).Groups; len(got) != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestLoadingCoordinatorRespondsAsKafkaDoes(t *testing.T) {
	b := newGroupsTest(t)
	b.unavailable = kerr.CoordinatorLoadInProgress
	for req, want := range map[kmsg.Request]*kerr.Error{
		&kmsg.HeartbeatRequest{Group: "g"}:                {},
		&kmsg.SyncGroupRequest{Group: "g"}:                kerr.RebalanceInProgress,
		&kmsg.JoinGroupRequest{Group: "g"}:                kerr.CoordinatorLoadInProgress,
		&kmsg.ListGroupsRequest{}:                         kerr.CoordinatorLoadInProgress,
		&kmsg.OffsetFetchRequest{Version: 2}:              kerr.CoordinatorLoadInProgress,
		&kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}: kerr.CoordinatorNotAvailable,
		commitToBoth("g", 8):                              kerr.CoordinatorLoadInProgress,
	} {
		if resp := b.send(wire.AllowAll{}, req); !hasCode(resp, want) {
			t.Errorf("%T: %+v, want %v", req, resp, want)
		}
	}
	b.expectOffsets(wire.AllowAll{}, 1, fetchBoth[1:], "orders -1 code 14")
}

func TestGroupsCountTowardsTheRequestsPrincipal(t *testing.T) {
	b := newGroupsTest(t)
	rejected := func(principal string, id int) bool {
		resp := roundTrip(t, Backends{Broker: b.Broker, Authorizer: wire.AllowAll{}}, wire.External, wire.Principal{Type: "User", Name: principal},
			commitToBoth(fmt.Sprintf("%s%01000d", principal, id), 1))
		return hasCode(resp, kerr.InvalidCommitOffsetSize)
	}
	for id := 0; !rejected("a", id); id++ {
		if id == 1000 {
			t.Fatal("a principal's groups are not limited")
		}
	}
	if rejected("b", 0) {
		t.Error("one principal's groups keep another from committing")
	}
}

func TestShareGroupsArchiveIsDescribedOnceHoweverOftenItsPartitionIsNamed(t *testing.T) {
	b := newGroupsTest(t)
	reset := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "queue", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "orders", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 7}}},
	}}
	if err := b.Do(reset.GroupID, func(s *group.Shard, now group.Time) {
		s.AlterShareOffsets(now, group.Client{}, reset, func(*kmsg.AlterShareGroupOffsetsResponse, *kerr.Error) {})
	}); err != nil {
		t.Fatal(err)
	}
	topic := kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: "orders", Partitions: make([]int32, 10)}
	response := b.send(wire.AllowAll{}, &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{
		{GroupID: reset.GroupID, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{topic, topic}},
	}}).(*kmsg.DescribeShareGroupOffsetsResponse)
	var offsets, archives int
	for _, topic := range response.Groups[0].Topics {
		for _, p := range topic.Partitions {
			if p.StartOffset == 7 {
				offsets++
			}
			if _, reported := share.DescribedArchive(&p); reported {
				archives++
			}
		}
	}
	if offsets != 20 || archives != 1 {
		t.Errorf("got %d start offsets and %d archives, want 20 and 1", offsets, archives)
	}
}
