package load

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// javaProducer runs Kafka's ProducerPerformance with 1 KiB records on 12 partitions. Each round has its own topic.
// Server CPU covers all records; the tool's own figures leave out the first fifth, during which it connects.
type javaProducer struct {
	records int
	// paced sends keyed records at steadyRate with no linger. Otherwise the tool is unthrottled and batches by default.
	paced bool
	// client is shared by all systems, so that it is equally warm for each.
	client *javaClient

	target Target
}

func (j javaProducer) open(_ context.Context, target Target) (Session, error) {
	j.target, j.records = target, max(5, target.scaled(j.records))
	return j, nil
}

func (j javaProducer) arguments(topic string) []string {
	args := []string{
		"--bootstrap-server", strings.Join(j.target.Addresses(), ","), "--topic", topic, "--record-size", strconv.Itoa(largeValueBytes),
		"--num-records", strconv.Itoa(j.records), "--warmup-records", strconv.Itoa(j.records / 5),
		"--command-config", j.target.JavaClientConfig(), "--command-property", "acks=all", "enable.idempotence=true",
	}
	if j.paced {
		return append(args, "linger.ms=0", "--throughput", strconv.Itoa(steadyRate), "--key-distribution", "range", "--record-key-range", "10000")
	}
	return append(args, "--throughput", "-1")
}

func (j javaProducer) Round(ctx context.Context, meter *Meter) (sample report.Sample, err error) {
	p, err := newProducer(ctx, j.target, 12, randomValues())
	if err != nil {
		return sample, err
	}
	defer func() { err = errors.Join(err, p.Close(ctx)) }()
	var summary javaSummary
	sample, err = meter.Measure(ctx, j.records*largeValueBytes, func() (_ int, err error) {
		summary, err = j.client.run(ctx, j.arguments(p.topic))
		return summary.records, err
	})
	if err != nil {
		return sample, err
	}
	if summary.records != j.records {
		return sample, fmt.Errorf("ProducerPerformance sent %d of %d records", summary.records, j.records)
	}
	sample.ClientRate, sample.P50, sample.P99 = summary.perSecond, summary.p50, summary.p99
	return sample, j.target.VerifyRecords(ctx, p.topic, p.acked.Load()+sample.Records)
}

func (j javaProducer) Close(context.Context) error {
	j.client.stop()
	return nil
}
