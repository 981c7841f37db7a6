package replicas

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestTrafficIsReportedOnlyForAWholeWindow(t *testing.T) {
	meter, r, now := trafficMeter{hosted: new(hostedReplicas)}, new(Replica), time.Unix(0, 0)
	image := imagetest.With(metadata.Empty(), &metadata.RegisterBrokerRecord{BrokerID: 1})
	meter.hosted.add(r)
	after := func(minutes int, complete bool, partitions int) nodeapi.Traffic {
		t.Helper()
		for range minutes {
			r.CountTraffic(nodeapi.FlowRead, 6000)
			meter.tick(now, image)
			now = now.Add(time.Minute)
		}
		report := meter.report()
		if report.Complete != complete || len(report.Partitions) != partitions {
			t.Fatalf("got %+v", report)
		}
		return report
	}
	after(30, false, 0)
	after(1, true, 1)
	meter.hosted.remove(r)
	if got := after(6, true, 1).Partitions[0].Bytes[nodeapi.FlowRead]; got != [...]float32{0, 100, 100, 100, 100} {
		t.Errorf("a removed replica has the rates %v", got)
	}
	after(24, true, 0)
	image = metadata.Empty() // The broker's part of the history is gone.
	after(30, false, 0)
	after(6, true, 0)
	now = now.Add(-24 * time.Hour)
	after(30, false, 0)
	after(6, true, 0)
}

func BenchmarkCountTraffic(b *testing.B) {
	r := new(Replica)
	for b.Loop() {
		r.CountTraffic(nodeapi.FlowWrite, 100)
	}
}
