package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The names of a simulated broker's reports end in its ID.
const trafficFile, sizesFile = "traffic-", "sizes-"

// hotBroker leads the busiest partitions.
const hotBroker = 0

// addTraffic makes every partition active and overloads a broker, which costs the operator the most memory.
func (b *bench) addTraffic(ctx context.Context, _ int, _ *topicResults) error {
	image := b.metadata.Image()
	for broker := range image.Brokers() {
		if err := writeReports(b.Dir(), image, broker.ID); err != nil {
			return err
		}
	}
	// A new operator measures immediately.
	if err := errors.Join(b.stopOperator(), b.startOperator(ctx)); err != nil {
		return err
	}
	err := await(ctx, "the report of the overload", func() bool {
		s := b.statuses.latest(large).Status.Rebalance
		return s != nil && s.Overload != nil && s.Overload.Broker == hotBroker
	})
	if err != nil {
		return err
	}
	_, err = b.endPhase(ctx, "reported the overloaded broker", quietTime)
	return err
}

func writeReports(dir string, image *metadata.Image, broker ident.NodeID) error {
	var rates nodeapi.PartitionTraffic
	for _, flow := range []nodeapi.Flow{nodeapi.FlowWrite, nodeapi.FlowRead} {
		for i := range nodeapi.TrafficSamples {
			rates.Bytes[flow][i], rates.Requests[flow][i] = 1234.5677, 0.12345678
			if broker == hotBroker {
				rates.Bytes[flow][i] *= 3
			}
		}
	}
	traffic, dirs := nodeapi.Traffic{Complete: true}, make([]kmsg.DescribeLogDirsResponseDir, 1)
	for topic := range image.Topics() {
		sizes := kmsg.DescribeLogDirsResponseDirTopic{Topic: topic.Name}
		for index, p := range topic.Partitions() {
			if p.Leader == broker {
				rates.TopicID, rates.Index = topic.ID, index
				traffic.Partitions = append(traffic.Partitions, rates)
			}
			if slices.Contains(p.Replicas, broker) {
				sizes.Partitions = append(sizes.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: index, Size: 64 << 10})
			}
		}
		dirs[0].Topics = append(dirs[0].Topics, sizes)
	}
	trafficText, trafficErr := json.Marshal(traffic)
	sizesText, sizesErr := json.Marshal(dirs)
	return errors.Join(trafficErr, sizesErr,
		os.WriteFile(filepath.Join(dir, fmt.Sprint(trafficFile, broker)), trafficText, 0o644),
		os.WriteFile(filepath.Join(dir, fmt.Sprint(sizesFile, broker)), sizesText, 0o644))
}
