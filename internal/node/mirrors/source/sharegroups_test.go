package source

import (
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestPartitionWithoutAStartOffsetIsCopiedAsItsBeginning(t *testing.T) {
	partitions := []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{
		{StartOffset: 7}, {Partition: 1, StartOffset: -1}, {Partition: 2, ErrorCode: kerr.NotCoordinator.Code},
	}
	topics := []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{
		{Topic: "orders", Partitions: partitions}, {Topic: "excluded", Partitions: partitions},
	}
	conn := always(&kmsg.DescribeShareGroupOffsetsResponse{Groups: []kmsg.DescribeShareGroupOffsetsResponseGroup{
		{GroupID: "denied", ErrorCode: kerr.GroupAuthorizationFailed.Code, ErrorMessage: new(serverText)},
		{GroupID: "deleted", ErrorCode: kerr.GroupIDNotFound.Code},
		{GroupID: "shop", Topics: topics}, {GroupID: "unrequested", Topics: topics},
	}}).conn(t, nodeapi.MirrorConfig{})
	got := map[Group][]Offset{}
	fetch := func(groups ...Group) *nodeapi.MirrorProblem {
		return FetchOffsets(t.Context(), conn, groups, true, func(topic string) bool { return topic == "orders" },
			func(some map[Group][]Offset) { maps.Copy(got, some) })
	}
	shop, deleted := Group{"shop", true}, Group{"deleted", true}
	wantProblem(t, fetch(Group{"denied", true}, deleted), nodeapi.MirrorDenied, "Describe the group")
	wantProblem(t, fetch(shop), nodeapi.MirrorUnreachable, "NOT_COORDINATOR")
	want := map[Group][]Offset{shop: {{Topic: "orders", Offset: 7}, {Topic: "orders", Partition: 1}}, deleted: nil}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %+v", got)
	}
}

func TestShareGroupOfASourceWithoutItsAPIIsAProblem(t *testing.T) {
	conn := mock{Highest: map[kmsg.Key]int16{kmsg.DescribeShareGroupOffsets: -1}}.conn(t, nodeapi.MirrorConfig{})
	problem := FetchOffsets(t.Context(), conn, []Group{{"shop", true}}, false, everything, nil)
	wantProblem(t, problem, nodeapi.MirrorInvalid, `exclude group "shop"`)
}

func TestAShareGroupWhoseConfigsAreUnreadableIsAProblem(t *testing.T) {
	cluster := always(&kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{
		{ResourceName: "denied", ErrorCode: kerr.GroupAuthorizationFailed.Code, ErrorMessage: new(serverText)},
		{ResourceName: "shop"}, {ResourceName: "unrequested"},
	}}).conn(t, nodeapi.MirrorConfig{}).client.Cluster()
	defer cluster.Close()
	var got []string
	describe := func(ids ...string) *nodeapi.MirrorProblem {
		return DescribeGroupConfigs(t.Context(), cluster, ids, nil, func(id string, _ []kmsg.DescribeConfigsResponseResourceConfig) {
			got = append(got, id)
		})
	}
	wantProblem(t, describe("denied", "shop"), nodeapi.MirrorDenied, "DescribeConfigs the group")
	wantProblem(t, describe("omitted"), nodeapi.MirrorInvalid, `"omitted"`)
	if !slices.Equal(got, []string{"shop"}) {
		t.Errorf("got the configs of %q", got)
	}
}
