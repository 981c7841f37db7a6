package rawlog

import (
	"reflect"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// The codec that writes these is checked against files of Apache Kafka; here the other reader is checked against it.
func TestRecordsAreReadAsTheyWereWritten(t *testing.T) {
	topic := ident.UUID{1, 2, 3}
	change := metadata.NewPartitionChange(1)
	change.PartitionID, change.TopicID, change.ISR = 4, topic, []ident.NodeID{2, 0}
	elected := metadata.NewPartitionChange(1)
	elected.PartitionID, elected.TopicID, elected.Leader = 4, topic, 2
	for name, test := range map[string]struct {
		record metadata.Record
		want   any
	}{
		"topic": {&metadata.TopicRecord{Name: "orders", TopicID: topic}, Topic{"orders", topic}},
		"partition": {
			&metadata.PartitionRecord{Version: 1, PartitionID: 4, TopicID: topic, Replicas: []ident.NodeID{0, 1, 2}, ISR: []ident.NodeID{0, 1},
				Leader: 1, LeaderEpoch: 9, PartitionEpoch: 300, Directories: []ident.UUID{{1}, {2}, {3}}},
			Partition{Topic: topic, Index: 4, ISR: []int32{0, 1}, Epoch: 300},
		},
		"config":      {&metadata.ConfigRecord{ResourceType: 2, ResourceName: "a", Name: "b"}, TopicConfig{"a", "b", nil}},
		"removal":     {&metadata.RemoveTopicRecord{TopicID: topic}, RemoveTopic{topic}},
		"isr":         {change, PartitionChange{Topic: topic, Index: 4, ISR: []int32{2, 0}}},
		"leader":      {elected, PartitionChange{Topic: topic, Index: 4}},
		"fenced":      {&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: 1 << 40, Fenced: 1}, Fence{2}},
		"unfenced":    {&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: 1 << 40, Fenced: -1}, nil},
		"registered":  {&metadata.RegisterBrokerRecord{Version: 3, BrokerID: 1}, Fence{1}},
		"old fence":   {&metadata.FenceBrokerRecord{ID: 1, Epoch: 5}, Fence{1}},
		"old unfence": {&metadata.UnfenceBrokerRecord{ID: 1, Epoch: 5}, nil},
		"no-op":       {&metadata.NoOpRecord{}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			raw := metadata.Encode(nil, test.record)
			got, err := decode(raw)
			if err != nil || !reflect.DeepEqual(got, test.want) {
				t.Errorf("read %+v, %v; want %+v", got, err, test.want)
			}
		})
	}
}
