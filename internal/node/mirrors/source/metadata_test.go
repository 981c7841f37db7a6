package source

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func validMetadata() *kmsg.MetadataResponse {
	return &kmsg.MetadataResponse{
		ClusterID: new("east"),
		Brokers:   []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "::1", Port: 9093}},
		Topics: []kmsg.MetadataResponseTopic{{Topic: new("orders"), TopicID: ident.UUID{2}, Partitions: []kmsg.MetadataResponseTopicPartition{
			{Partition: 1, Leader: -1, LeaderEpoch: 4}, {Partition: 0, Leader: 1, LeaderEpoch: 3},
		}}},
	}
}

func (m mock) cluster(t *testing.T) *Cluster {
	t.Helper()
	cluster := m.client(t, nodeapi.MirrorConfig{}).Cluster()
	t.Cleanup(cluster.Close)
	return cluster
}

func TestMetadataKeepsOnlyValidSelectedTopicsAndCreatesNone(t *testing.T) {
	response := validMetadata()
	for _, name := range []string{"excluded", "__consumer_offsets", "..", "../orders", "", strings.Repeat("x", 250)} {
		response.Topics = append(response.Topics, kmsg.MetadataResponseTopic{Topic: &name})
	}
	response.Topics = append(response.Topics, kmsg.MetadataResponseTopic{}, kmsg.MetadataResponseTopic{Topic: new("internal"), IsInternal: true})
	cluster := mock{Respond: func(r kmsg.Request) kmsg.Response {
		if r.(*kmsg.MetadataRequest).AllowAutoTopicCreation {
			t.Error("the request can create topics in the source")
		}
		return response
	}}.cluster(t)
	got, problem := cluster.Metadata(t.Context(), []string{"orders"}, func(topic string) bool { return topic != "excluded" })
	want := Metadata{ClusterID: "east", Brokers: map[int32]string{1: "[::1]:9093"}, Topics: map[string]Topic{
		"orders": {ID: ident.UUID{2}, Partitions: []Leader{{Address: "[::1]:9093", Epoch: 3}, {Epoch: 4}}},
	}}
	if problem != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, problem %v", got, problem)
	}
}

func TestInvalidMetadataIsRejected(t *testing.T) {
	type response = *kmsg.MetadataResponse
	for name, c := range map[string]struct {
		edit func(response)
		text string
	}{
		"cluster id":       {func(r response) { r.ClusterID = new(serverText) }, "cluster id"},
		"long cluster id":  {func(r response) { r.ClusterID = new(strings.Repeat("x", 129)) }, "cluster id"},
		"host":             {func(r response) { r.Brokers[0].Host = serverText }, "invalid address"},
		"host and newline": {func(r response) { r.Brokers[0].Host = "localhost\n" }, "invalid address"},
		"no host":          {func(r response) { r.Brokers[0].Host = "" }, "invalid address"},
		"port 0":           {func(r response) { r.Brokers[0].Port = 0 }, "invalid address"},
		"port 65536":       {func(r response) { r.Brokers[0].Port = 65536 }, "invalid address"},
		"too many brokers": {func(r response) { r.Brokers = slices.Repeat(r.Brokers, MaxBrokers+1) }, "more than 256 brokers"},
		"too many topics": {func(r response) {
			for i := range nodeapi.MaxMirrorTopics {
				r.Topics = append(r.Topics, kmsg.MetadataResponseTopic{Topic: new(fmt.Sprint(i))})
			}
		}, "more than 5000 topics"},
	} {
		t.Run(name, func(t *testing.T) {
			r := validMetadata()
			c.edit(r)
			got, problem := always(r).cluster(t).Metadata(t.Context(), nil, everything)
			if wantProblem(t, problem, nodeapi.MirrorInvalid, c.text); len(got.Brokers) > 0 || len(got.Topics) > 0 {
				t.Errorf("it returned %d brokers and %d topics", len(got.Brokers), len(got.Topics))
			}
		})
	}
}

func TestProblemOfOneTopicLeavesTheOthers(t *testing.T) {
	r := validMetadata()
	r.Topics = append(r.Topics,
		kmsg.MetadataResponseTopic{Topic: new("denied"), ErrorCode: kerr.TopicAuthorizationFailed.Code},
		kmsg.MetadataResponseTopic{Topic: new("deleted"), ErrorCode: kerr.UnknownTopicOrPartition.Code},
		kmsg.MetadataResponseTopic{Topic: new("gap"), Partitions: []kmsg.MetadataResponseTopicPartition{{Partition: 1}}},
		kmsg.MetadataResponseTopic{Topic: new("negative"), Partitions: []kmsg.MetadataResponseTopicPartition{{Partition: -1}}},
	)
	m, problem := always(r).cluster(t).Metadata(t.Context(), nil, everything)
	wantProblem(t, problem, "", "")
	got := map[string]string{}
	for name, topic := range m.Topics {
		if got[name] = ""; topic.Problem != nil {
			got[name] = topic.Problem.Reason
		}
	}
	want := map[string]string{"orders": "", "denied": nodeapi.MirrorDenied, "deleted": nodeapi.MirrorMissing, "gap": nodeapi.MirrorInvalid, "negative": nodeapi.MirrorInvalid}
	if !maps.Equal(got, want) {
		t.Errorf("the reasons are %v", got)
	}
}

func TestKnownBrokerReplacesABootstrapServerThatFails(t *testing.T) {
	var served atomic.Bool
	once := mock{Respond: func(kmsg.Request) kmsg.Response {
		if served.Swap(true) {
			return nil
		}
		return validMetadata()
	}}.start(t)
	advertised := always(validMetadata()).start(t)
	cluster := newClient(t, nodeapi.MirrorConfig{Bootstrap: []string{bootstrap}}, func(address string) string {
		if address == bootstrap {
			return once
		}
		return advertised
	}).Cluster()
	defer cluster.Close()
	for range 2 {
		_, problem := cluster.Metadata(t.Context(), nil, everything)
		wantProblem(t, problem, "", "")
	}
}

func TestRepeatedPartitionIsRejected(t *testing.T) {
	r := validMetadata()
	r.Topics[0].Partitions[0].Partition = r.Topics[0].Partitions[1].Partition
	m, _ := always(r).cluster(t).Metadata(t.Context(), nil, everything)
	wantProblem(t, m.Topics["orders"].Problem, nodeapi.MirrorInvalid, "consecutively")
}
