package main

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/nodes"
)

// The ids of our nodes.
var (
	ourVoters = []int32{100, 101, 102}
	ourData   = []int32{0, 1}
)

// The metrics that are compared with what Kafka's tools say.
const (
	metricHighWatermark = "highwater_metadata_high_watermark"
	metricLogStart      = "highwater_metadata_log_start_offset"
)

// metric reads one of them.
func metric(ctx context.Context, n *nodes.Node, name string) (int64, error) {
	value, err := n.Metric(ctx, name)
	return int64(value), err
}

// start starts three voters and two data nodes whose metadata log is trimmed soon, and waits until they serve.
func (p *proof) start(ctx context.Context) error {
	var err error
	p.ours, err = nodes.Start(nodes.Options{
		Bin: p.bin, Dir: p.dir, Voters: ourVoters, Brokers: ourData,
		Config: "defaults: {minInSyncReplicas: 1, flush: PageCache}\nsnapshots: {maxNewBytes: 4000, retentionBytes: 1}\n",
	})
	if err != nil {
		return err
	}
	p.client, err = kgo.NewClient(kgo.SeedBrokers(p.ours.Seeds()...),
		kgo.RetryTimeout(wait.Scaled(10*time.Second)), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		return err
	}
	if !p.check("three voters and two data nodes run", func() (string, error) {
		return "on " + p.ours.Host, nodes.WaitFor(ctx, time.Minute, func(ctx context.Context) error {
			for _, id := range ourData {
				if err := p.unfenced(ctx, id); err != nil {
					return err
				}
			}
			return nil
		})
	}) {
		return errors.New("there is nothing to be a peer of")
	}
	return nil
}
