package kafkaapi

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestListConfigResources(t *testing.T) {
	b := newBrokerWithOrders(t)
	b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceGroup, ResourceName: "g", Name: "consumer.session.timeout.ms", Value: new("50000")})
	for name, c := range map[string]struct {
		version int16
		types   []int8
		code    int16
		want    []string
	}{
		"version 0":                {0, nil, 0, nil},
		"all types":                {1, nil, 0, []string{"4/0", "4/1", "2/orders", "32/g"}},
		"topics, twice":            {1, []int8{2, 2}, 0, []string{"2/orders"}},
		"loggers, metrics, groups": {1, []int8{8, 16, 32}, 0, []string{"32/g"}},
		"unknown type":             {1, []int8{2, 3}, kerr.UnsupportedVersion.Code, nil},
	} {
		resp := (<-b.Send(t.Context(), &kmsg.ListConfigResourcesRequest{Version: c.version, ResourceTypes: c.types})).(*kmsg.ListConfigResourcesResponse)
		var got []string
		for _, r := range resp.ConfigResources {
			got = append(got, fmt.Sprintf("%d/%s", r.Type, r.Name))
		}
		if resp.ErrorCode != c.code || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q with error code %d, want %q with %d", name, got, resp.ErrorCode, c.want, c.code)
		}
	}
}
