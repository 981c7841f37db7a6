package kafkaapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// pages asks page by page and returns what is described, a line for each page.
func (b *testBroker) pages(limit int32, cursor *kmsg.DescribeTopicPartitionsRequestCursor, topics ...string) (out []string) {
	b.T.Helper()
	for len(out) < 20 {
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.ResponsePartitionLimit, req.Cursor = limit, cursor
		for _, name := range topics {
			t := kmsg.NewDescribeTopicPartitionsRequestTopic()
			t.Topic = name
			req.Topics = append(req.Topics, t)
		}
		resp := (<-b.Send(b.T.Context(), req)).(*kmsg.DescribeTopicPartitionsResponse)
		var page []string
		for _, t := range resp.Topics {
			var indexes []int32
			for _, p := range t.Partitions {
				indexes = append(indexes, p.Partition)
			}
			page = append(page, strings.TrimSpace(fmt.Sprintf("%s%v %s", *t.Topic, indexes, codeName(t.ErrorCode))))
		}
		out = append(out, strings.Join(page, " "))
		if resp.NextCursor == nil {
			return out
		}
		cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: resp.NextCursor.Topic, Partition: resp.NextCursor.Partition}
	}
	b.T.Fatalf("the pages have no end: %q", out)
	return nil
}

func codeName(code int16) string {
	if code == 0 {
		return ""
	}
	return kerr.TypedErrorForCode(code).Message
}

func TestTopicPartitionsAreDescribedPageByPage(t *testing.T) {
	b := newTestBroker(t)
	b.Register()
	elsewhere := func(r *metadata.PartitionRecord) {
		r.Replicas, r.ISR, r.Leader, r.Directories = []ident.NodeID{1}, []ident.NodeID{1}, 1, []ident.UUID{nodetest.UUID(9, 1)}
	}
	for i, name := range []string{"a", "b", "c"} {
		b.Apply(nodetest.TopicRecords(name, ident.UUID{0: 3, 15: byte(i + 1)}, int32(i+1), elsewhere)...)
	}
	at := func(topic string, index int32) *kmsg.DescribeTopicPartitionsRequestCursor {
		return &kmsg.DescribeTopicPartitionsRequestCursor{Topic: topic, Partition: index}
	}
	for what, c := range map[string]struct {
		limit  int32
		cursor *kmsg.DescribeTopicPartitionsRequestCursor
		topics []string
		want   []string
	}{
		"all":                       {2000, nil, nil, []string{"a[0] b[0 1] c[0 1 2]"}},
		"two at a time":             {2, nil, nil, []string{"a[0] b[0]", "b[1] c[0]", "c[1 2]"}},
		"the page ends with a":      {1, nil, []string{"b", "a"}, []string{"a[0]", "b[0]", "b[1]"}},
		"named, out of order":       {2000, nil, []string{"c", "a", "c"}, []string{"a[0] c[0 1 2]"}},
		"one is not there":          {2000, nil, []string{"x", "b"}, []string{"b[0 1] x[] UNKNOWN_TOPIC_OR_PARTITION"}},
		"from the middle":           {2000, at("b", 1), nil, []string{"b[1] c[0 1 2]"}},
		"the cursor's topic went":   {2000, at("bb", 1), nil, []string{"c[0 1 2]"}},
		"the cursor's index is off": {2000, at("b", 7), nil, []string{"b[] c[0 1 2]"}},
		"limit 0 counts as 1":       {0, nil, []string{"b"}, []string{"b[0]", "b[1]"}},
		"cursor of another topic":   {5, at("a", 0), []string{"b"}, []string{"b[] INVALID_REQUEST"}},
		"all, below partition 0":    {5, at("a", -1), nil, []string{""}},
		"below partition 0":         {5, at("a", -1), []string{"a"}, []string{"a[] INVALID_REQUEST"}},
	} {
		if got := b.pages(c.limit, c.cursor, c.topics...); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", what, got, c.want)
		}
	}
}

func TestTopicPartitionsShowWhoIsEligibleAndWhoLedLast(t *testing.T) {
	b := newTestBroker(t)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, func(r *metadata.PartitionRecord) {
		r.Version, r.Replicas, r.Directories = 2, []ident.NodeID{1, 2, 0}, []ident.UUID{nodetest.UUID(9, 1), nodetest.UUID(9, 2), nodetest.UUID(9, 0)}
		r.ISR, r.Leader, r.EligibleLeaderReplicas, r.LastKnownELR = nil, ident.NoNode, []ident.NodeID{2}, []ident.NodeID{1}
	})...)
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	p := (<-b.Send(t.Context(), req)).(*kmsg.DescribeTopicPartitionsResponse).Topics[0].Partitions[0]
	if p.ErrorCode != kerr.LeaderNotAvailable.Code || p.LeaderID != -1 || len(p.ISR) != 0 || !slices.Equal(p.EligibleLeaderReplicas, []int32{2}) ||
		!slices.Equal(p.LastKnownELR, []int32{1}) || !slices.Equal(p.OfflineReplicas, []int32{1, 2}) {
		t.Errorf("got %+v", p)
	}
}

// KAFKA-8442: a partition without a leader shows the ISR that metadata has for it. Without ELR that is the last one it had.
func TestMetadataOfALeaderlessPartitionShowsItsLastISR(t *testing.T) {
	b := newTestBroker(t)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, func(p *metadata.PartitionRecord) { p.Leader = ident.NoNode })...)
	topic, ok := b.Committed.Topic("orders")
	if !ok {
		t.Fatal("no topic")
	}
	got := describeTopic(b.Committed, topic).Partitions[0]
	if got.ErrorCode != kerr.LeaderNotAvailable.Code || got.Leader != -1 || !slices.Equal(got.ISR, []int32{0}) || !slices.Equal(got.Replicas, []int32{0}) {
		t.Fatalf("%+v", got)
	}
}
