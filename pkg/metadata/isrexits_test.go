package metadata

import (
	"reflect"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestISRExitsKeepTheBrokerStateOfTheirTime(t *testing.T) {
	partition, all := ident.TopicPartition{Topic: ident.UUID{1}}, []ident.NodeID{1, 2, 3}
	isr := func(ids ...ident.NodeID) *PartitionChangeRecord {
		r := NewPartitionChange(2)
		r.TopicID, r.ISR = partition.Topic, ids
		return r
	}
	reassigned := isr(1, 2)
	reassigned.Replicas = []ident.NodeID{1, 2}
	corrupt := isr(1, 2)
	corrupt.Directories = []ident.UUID{2: ident.LostDirectory}
	fence := &BrokerRegistrationChangeRecord{BrokerID: 3, Fenced: Fence}
	shutDown := &BrokerRegistrationChangeRecord{BrokerID: 3, InControlledShutdown: ControlledShutdown}
	restarted := &RegisterBrokerRecord{BrokerID: 3, BrokerEpoch: 9, Fenced: true}
	for name, c := range map[string]struct {
		batch, nextBatch []Record
		want             *ISRExit
	}{
		"lagged and rejoined":         {[]Record{isr(1, 2), isr(all...)}, nil, &ISRExit{}},
		"fenced after the exit":       {[]Record{isr(1, 2), fence}, nil, &ISRExit{Fenced: true}},
		"fenced before the exit":      {[]Record{fence, isr(1, 2)}, nil, &ISRExit{Fenced: true}},
		"restarted after a crash":     {[]Record{isr(1, 2), restarted}, nil, &ISRExit{Fenced: true}},
		"restarted after a shutdown":  {[]Record{shutDown, isr(1, 2), fence, restarted}, nil, &ISRExit{InControlledShutdown: true}},
		"another broker was fenced":   {[]Record{isr(1, 2), &BrokerRegistrationChangeRecord{BrokerID: 2, Fenced: Fence}}, nil, &ISRExit{}},
		"lagged and was fenced later": {[]Record{isr(1, 2)}, []Record{fence}, &ISRExit{}},
		"unregistered":                {[]Record{isr(1, 2), &UnregisterBrokerRecord{BrokerID: 3}}, nil, &ISRExit{Fenced: true}},
		"corrupt":                     {[]Record{corrupt}, nil, &ISRExit{Corrupt: true}},
		"reassigned":                  {[]Record{reassigned}, nil, nil},
	} {
		loader := NewLoader(Empty(), 0)
		for _, records := range [][]Record{{
			&RegisterBrokerRecord{BrokerID: 2}, &RegisterBrokerRecord{BrokerID: 3}, &TopicRecord{Name: "a", TopicID: partition.Topic},
			&PartitionRecord{Version: 2, TopicID: partition.Topic, Replicas: all, ISR: all, Leader: 1, Directories: make([]ident.UUID, 3)},
		}, c.batch, c.nextBatch} {
			base := loader.NextOffset()
			if err := loader.Load(Batch{BaseOffset: base, LastOffset: base + ident.Offset(len(records)), Records: records}); err != nil {
				t.Fatal(err)
			}
		}
		delta, _ := loader.Publish()
		var want []ISRExit
		if c.want != nil {
			c.want.Partition, c.want.Replica, c.want.PartitionEpoch, c.want.ISR = partition, 3, 1, all[:2]
			want = append(want, *c.want)
		}
		if got := delta.ISRExits(); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
