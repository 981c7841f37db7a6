package coordinator

import (
	"context"
	"log/slog"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/internal/txn"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// createdConfigs is a controller that records the configs of the topic that it is asked to create.
type createdConfigs map[string]string

func (c createdConfigs) Request(_ context.Context, _ string, request kmsg.Request) (kmsg.Response, error) {
	for _, config := range request.(*kmsg.CreateTopicsRequest).Topics[0].Configs {
		c[config.Name] = *config.Value
	}
	return &kmsg.CreateTopicsResponse{Topics: make([]kmsg.CreateTopicsResponseTopic, 1)}, nil
}

func TestNewOffsetsTopicWithThreeReplicasGetsMinISR2UnlessOneIsConfigured(t *testing.T) {
	for name, c := range map[string]struct {
		brokers        ident.NodeID
		configured     bool
		clusterDefault string
		want           string
	}{
		"3 brokers":              {3, false, "1", "2"},
		"5 brokers":              {5, false, "1", "2"},
		"2 brokers":              {2, false, "1", ""},
		"1 broker":               {1, false, "1", ""},
		"configured as 1":        {3, true, "1", ""},
		"higher cluster default": {3, false, "3", ""},
	} {
		records := []metadata.Record{&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: topicconfig.MinInsyncReplicas, Value: &c.clusterDefault}}
		for id := range c.brokers {
			records = append(records, &metadata.RegisterBrokerRecord{BrokerID: id})
		}
		delta := metadata.NewDelta(metadata.Empty())
		for _, r := range records {
			if err := delta.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
		var workers loop.Group
		configs := createdConfigs{}
		o := Options{Logger: slog.New(slog.DiscardHandler), Controller: configs, MinISRConfigured: func() bool { return c.configured }}
		newStateTopic(o, coordinatortopic.Offsets, &workers).request(delta.Image(0, 0))
		workers.Stop()
		if got := configs[topicconfig.MinInsyncReplicas]; got != c.want || len(configs) == 0 {
			t.Errorf("%s: configs %v, want min ISR %q", name, configs, c.want)
		}
	}
}

func TestTopicsHaveRoomForTheLargestWrite(t *testing.T) {
	for topic, want := range map[string]int{group.OffsetsTopic: group.MaxChangeBytes * 3 / 2, txn.Topic: 2 * txn.MaxRecordBytes} {
		if got := coordinatortopic.Of(topic).Configs[topicconfig.MaxMessageBytes]; got != strconv.Itoa(want) {
			t.Errorf("%s has max.message.bytes=%s, want %d", topic, got, want)
		}
	}
}
