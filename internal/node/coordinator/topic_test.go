package coordinator

import (
	"context"
	"log/slog"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/txn"
)

// createdConfigs is a controller that records the configs of the topic that it is asked to create.
type createdConfigs map[string]string

func (c createdConfigs) Request(_ context.Context, _ string, request kmsg.Request) (kmsg.Response, error) {
	for _, config := range request.(*kmsg.CreateTopicsRequest).Topics[0].Configs {
		c[config.Name] = *config.Value
	}
	return &kmsg.CreateTopicsResponse{Topics: make([]kmsg.CreateTopicsResponseTopic, 1)}, nil
}

func TestNewOffsetsTopicFollowsTheClustersMinISR(t *testing.T) {
	delta := metadata.NewDelta(metadata.Empty())
	for id := range ident.NodeID(3) {
		if err := delta.Replay(&metadata.RegisterBrokerRecord{BrokerID: id}); err != nil {
			t.Fatal(err)
		}
	}
	var workers loop.Group
	configs := createdConfigs{}
	o := Options{Logger: slog.New(slog.DiscardHandler), Controller: configs}
	newStateTopic(o, coordinatortopic.Offsets, &workers).request(delta.Image(0, 0))
	workers.Stop()
	if _, own := configs[topicconfig.MinInsyncReplicas]; own || len(configs) == 0 {
		t.Errorf("the topic has the configs %v, want some without a min ISR", configs)
	}
}

func TestTopicsHaveRoomForTheLargestWrite(t *testing.T) {
	for topic, want := range map[string]int{group.OffsetsTopic: group.MaxChangeBytes * 3 / 2, txn.Topic: 2 * txn.MaxRecordBytes} {
		if got := coordinatortopic.Of(topic).Configs[topicconfig.MaxMessageBytes]; got != strconv.Itoa(want) {
			t.Errorf("%s has max.message.bytes=%s, want %d", topic, got, want)
		}
	}
}
