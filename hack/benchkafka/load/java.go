package load

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/highwater-io/highwater/hack/benchkafka/report"
	"github.com/highwater-io/highwater/internal/kafkacluster"
)

// javaProducer runs Kafka's ProducerPerformance with 1 KiB records on 12 partitions. Each round has its own topic and
// JVM. Server CPU covers all records; the tool's own figures cover the second half, after its JVM has warmed up.
type javaProducer struct {
	records int
	// paced sends keyed records at steadyRate with no linger. Otherwise the tool is unthrottled and batches by default.
	paced bool

	target Target
}

func (j javaProducer) open(_ context.Context, target Target) (Session, error) {
	j.target, j.records = target, max(2, target.scaled(j.records))
	return j, nil
}

func (j javaProducer) arguments(topic string) []string {
	args := []string{
		"--bootstrap-server", strings.Join(j.target.Addresses(), ","), "--topic", topic, "--record-size", strconv.Itoa(largeValueBytes),
		"--num-records", strconv.Itoa(j.records), "--warmup-records", strconv.Itoa(j.records / 2),
		"--command-property", "acks=all", "enable.idempotence=true",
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
	sample, err = meter.Measure(ctx, j.records*largeValueBytes, func() (int, error) {
		const class = "org.apache.kafka.tools.ProducerPerformance"
		output, err := kafkacluster.Command(ctx, []string{"KAFKA_JVM=client"}, class, j.arguments(p.topic)...).CombinedOutput()
		if err != nil {
			return 0, fmt.Errorf("ProducerPerformance: %w: %s", err, output)
		}
		summary, err = parseJavaSummary(string(output))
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

func (javaProducer) Close(context.Context) error { return nil }

// javaSummary has the total number of records, and the rate and latencies after the warm-up.
type javaSummary struct {
	records   int
	perSecond float64
	p50, p99  time.Duration
}

// Progress lines look like the summaries but have no percentiles. The decimal separator follows the JVM's locale.
var (
	javaTotal  = regexp.MustCompile(`(?m)^(\d+) records sent, .* ms 99th`)
	javaSteady = regexp.MustCompile(`(?m)^\d+ steady state records sent, (\d+)[.,]\d+ records/sec .* (\d+) ms 50th, .* (\d+) ms 99th`)
)

func parseJavaSummary(output string) (javaSummary, error) {
	total, steady := javaTotal.FindStringSubmatch(output), javaSteady.FindStringSubmatch(output)
	if total == nil || steady == nil {
		return javaSummary{}, fmt.Errorf("ProducerPerformance printed no summary: %s", output)
	}
	var s javaSummary
	_, err := fmt.Sscan(total[1]+" "+strings.Join(steady[1:], " "), &s.records, &s.perSecond, &s.p50, &s.p99)
	s.p50, s.p99 = s.p50*time.Millisecond, s.p99*time.Millisecond
	return s, err
}
