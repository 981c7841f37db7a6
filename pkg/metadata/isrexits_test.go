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
	fence := &BrokerRegistrationChangeRecord{BrokerID: 3, Fenced: Fence}
	shutDown := &BrokerRegistrationChangeRecord{BrokerID: 3, InControlledShutdown: ControlledShutdown}
	restarted := &RegisterBrokerRecord{BrokerID: 3, BrokerEpoch: 9, Fenced: true}
	for name, c := range map[string]struct {
		records []Record
		want    *ISRExit
	}{
		"lagged and rejoined":        {[]Record{isr(1, 2), isr(all...)}, &ISRExit{}},
		"fenced after the exit":      {[]Record{isr(1, 2), fence}, &ISRExit{Fenced: true}},
		"fenced before the exit":     {[]Record{fence, isr(1, 2)}, &ISRExit{Fenced: true}},
		"restarted after a crash":    {[]Record{isr(1, 2), restarted}, &ISRExit{Fenced: true}},
		"restarted after a shutdown": {[]Record{shutDown, isr(1, 2), fence, restarted}, &ISRExit{InControlledShutdown: true}},
		"another broker was fenced":  {[]Record{isr(1, 2), &BrokerRegistrationChangeRecord{BrokerID: 2, Fenced: Fence}}, &ISRExit{}},
		"reassigned":                 {[]Record{reassigned}, nil},
	} {
		delta := NewDelta(Empty())
		for _, r := range append([]Record{
			&RegisterBrokerRecord{BrokerID: 2}, &RegisterBrokerRecord{BrokerID: 3}, &TopicRecord{Name: "a", TopicID: partition.Topic},
			&PartitionRecord{Version: 2, TopicID: partition.Topic, Replicas: all, ISR: all, Leader: 1, Directories: make([]ident.UUID, 3)},
		}, c.records...) {
			if err := delta.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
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
