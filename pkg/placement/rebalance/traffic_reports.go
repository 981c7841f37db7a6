package rebalance

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// requestBytes is what a request counts as, so that many small requests are a load too.
const requestBytes = 1 << 10

// TrafficReports has the responses of the brokers that sent one.
type TrafficReports = map[ident.NodeID]nodeapi.Traffic

// TrafficTable has the partitions that are not idle.
type TrafficTable map[ident.TopicPartition]*Traffic

// CombineTraffic adds up the reports. It fails unless every broker has sent a complete one, because any of them may have led
// any partition during the window.
func CombineTraffic(image *metadata.Image, reports TrafficReports) (TrafficTable, error) {
	table := TrafficTable{}
	for broker := range image.Brokers() {
		report, responded := reports[broker.ID]
		if !responded {
			return nil, fmt.Errorf("broker %d does not report its traffic; it is unreachable, or its image needs an upgrade", broker.ID)
		}
		if !report.Complete {
			return nil, fmt.Errorf("broker %d has not measured its traffic for a whole window yet", broker.ID)
		}
		for _, p := range report.Partitions {
			id := ident.TopicPartition{Topic: p.TopicID, Index: p.Index}
			var samples [nodeapi.TrafficSamples]Rates
			others := table[id]
			for i := range samples {
				if others != nil {
					samples[i] = others.Sample(i)
				}
				rate := func(flow nodeapi.Flow) int64 { return int64(p.Bytes[flow][i] + requestBytes*p.Requests[flow][i]) }
				samples[i].Write += rate(nodeapi.FlowWrite)
				samples[i].Read += rate(nodeapi.FlowRead)
				if local := rate(nodeapi.FlowRackRead); local > 0 {
					samples[i].AddRackRead(rackOf(broker), local)
				}
			}
			table[id] = NewTraffic(samples)
		}
	}
	return table, nil
}

// Fill sets the traffic of the partitions.
func (t TrafficTable) Fill(image *metadata.Image, partitions []Partition) {
	for i, p := range partitions {
		if topic, exists := image.Topic(p.Topic); exists {
			partitions[i].Traffic = t[ident.TopicPartition{Topic: topic.ID, Index: p.Index}]
		}
	}
}

// Loads returns each broker's load with the assignments of an image, in bytes per second.
func (t TrafficTable) Loads(image *metadata.Image) map[ident.NodeID]int64 {
	var c Cluster
	for broker := range image.Brokers() {
		c.Brokers = append(c.Brokers, Broker{ID: broker.ID, Rack: rackOf(broker)})
	}
	for id, traffic := range t {
		if p, exists := image.Partition(id); exists {
			c.Partitions = append(c.Partitions, Partition{Replicas: p.Target(), Traffic: traffic})
		}
	}
	return Loads(c)
}

func rackOf(broker *metadata.Broker) string {
	if broker.Rack == nil {
		return ""
	}
	return *broker.Rack
}
