package mirrors

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestDescriptionHasTheTieringAndTheUpstreamOfATopic(t *testing.T) {
	values := map[string]string{
		"segment.ms": "-1", "remote.storage.enable": "true", "local.retention.ms": "100", "local.retention.bytes": "-2",
		mirrorlink.UpstreamConfigName: ident.UUID{7}.String(),
	}
	names, resource := []string{"orders"}, kmsg.DescribeConfigsResponseResource{ResourceName: "orders"}
	for _, name := range describeRequest(names).(*kmsg.DescribeConfigsRequest).Resources[0].ConfigNames {
		if value, set := values[name]; set {
			resource.Configs = append(resource.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value})
		}
	}
	m := source.Metadata{Topics: map[string]source.Topic{"orders": {Partitions: make([]source.Leader, 1)}}}
	got := describedTopics(m, names, &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{resource}})
	want := []nodeapi.SourceTopic{{
		Name: "orders", Partitions: 1, Configs: map[string]string{"segment.ms": "9223372036854775807"},
		Tiering: map[string]string{"remote.storage.enable": "true", "local.retention.ms": "100"}, Upstream: []ident.UUID{{7}},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestTallyKeepsTheFirstOmittedNamesAndTheUnmatchedPatterns(t *testing.T) {
	names := newTally(nodeapi.Selector{Include: []string{"orders", "b-*"}, Exclude: []string{"e", "x"}}, 2)
	for _, name := range []string{"e", "b-1", "orders", "d", "c", "a"} {
		names.add(name, name == "orders")
	}
	want := nodeapi.Omitted{Count: 5, Names: []string{"a", "b-1"}, Unmatched: []string{"b-*", "x"}}
	if diff := cmp.Diff(want, names.result()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
