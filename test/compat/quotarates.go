package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

const (
	quotaBytesPerSecond = 256 << 10
	rateRecordBytes     = 1000
	// rateDuration covers about 10 windows, because a throttled client sends in bursts.
	rateDuration = 110 * time.Second
	// rateRecords is more than the quota allows in that time.
	rateRecords = 50_000
)

// rateCase is a client that transfers records as fast as its quota allows. Its client ID is also the name of its topic.
type rateCase struct {
	name, key string
	command   func(id string) []string

	id       string
	process  *process
	progress []progressSample
}

type progressSample struct{ seconds, bytes float64 }

// runQuotaRates measures the rates that clients achieve under a quota. They run concurrently, each with a quota of its own.
func runQuotaRates(t *trial) {
	t.version = t.kafkaVersion()
	input := t.file("records", strings.Repeat(strings.Repeat("v", rateRecordBytes)+"\n", rateRecords))
	javaProducer := func(acks string) func(string) []string {
		return func(id string) []string {
			return t.toolCommand(fmt.Sprintf("kafka-producer-perf-test --topic %s --num-records %d --record-size %d --throughput -1 --producer-props "+
				"bootstrap.servers=%s client.id=%[1]s buffer.memory=2097152 acks=%[5]s", id, rateRecords, rateRecordBytes, t.bootstrap(), acks))
		}
	}
	kcat := func(args ...string) func(string) []string {
		return func(id string) []string {
			return append([]string{"kcat", "-b", t.bootstrap(), "-t", id, "-X", "client.id=" + id}, args...)
		}
	}
	cases := []*rateCase{
		{name: "Java producer", key: access.ProducerByteRate, command: javaProducer("all")},
		{name: "Java producer with acks=0", key: access.ProducerByteRate, command: javaProducer("0")},
		{name: "kcat producer", key: access.ProducerByteRate, command: kcat("-P", "-l", input)},
		{name: "Java consumer", key: access.ConsumerByteRate, command: func(id string) []string {
			return t.toolCommand(fmt.Sprintf("kafka-console-consumer @ --topic %s --from-beginning --consumer-property client.id=%[1]s "+
				"--property print.value=false --property print.offset=true", id))
		}},
		{name: "kcat consumer", key: access.ConsumerByteRate, command: kcat("-C", "-u", "-f", `Offset:%o\n`)},
	}
	measured := t.measureRates(cases)
	for _, c := range cases {
		t.check(c.name, func() error {
			if measured != nil {
				return measured
			}
			share := slope(c.progress) / quotaBytesPerSecond
			fmt.Printf("      %-24s %s achieved %.0f%% of its quota\n", t.name, c.name, 100*share)
			if share >= 0.5 && share <= 1.3 {
				return nil
			}
			return errors.New("the rate is not between 50% and 130% of the quota")
		})
	}
}

func (t *trial) measureRates(cases []*rateCase) (err error) {
	for i, c := range cases {
		c.id = t.name + "-" + strconv.Itoa(i)
		if err := t.prepareRateCase(c); err != nil {
			return fmt.Errorf("prepare %s: %w", c.name, err)
		}
	}
	for _, c := range cases {
		if c.process, err = t.start(c.id, c.command(c.id)...); err != nil {
			return err
		}
	}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for began := time.Now(); time.Since(began) < rateDuration; <-ticker.C {
		for _, c := range cases {
			records, err := t.transferred(c)
			if err = errors.Join(err, c.process.unexpectedExit()); err != nil {
				return err
			}
			if records > 0 { // the client has started
				c.progress = append(c.progress, progressSample{time.Since(began).Seconds(), float64(records * rateRecordBytes)})
			}
		}
	}
	return nil
}

// prepareRateCase sets the quota and creates a topic with one partition, so that one broker's quota applies.
func (t *trial) prepareRateCase(c *rateCase) error {
	if err := t.setQuota(access.ClientIDEntity, c.id, c.key, quotaBytesPerSecond); err != nil {
		return err
	}
	if _, err := t.admin.CreateTopic(t.ctx, 1, int16(len(t.brokers)), nil, c.id); err != nil {
		return err
	}
	if err := t.awaitHealthy(c.id); err != nil || c.key == access.ProducerByteRate {
		return err
	}
	producer, err := t.connect(kgo.DefaultProduceTopic(c.id), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16<<10))
	if err != nil {
		return err
	}
	defer producer.Close()
	records, value := make([]*kgo.Record, rateRecords), make([]byte, rateRecordBytes)
	for i := range records {
		records[i] = kgo.SliceRecord(value)
	}
	return producer.ProduceSync(t.ctx, records...).FirstErr()
}

func (t *trial) transferred(c *rateCase) (records int64, err error) {
	if c.key == access.ConsumerByteRate {
		return int64(len(c.process.lines("Offset:"))), nil
	}
	listed, err := t.admin.ListEndOffsets(t.ctx, c.id)
	return listed[c.id][0].Offset, errors.Join(err, listed.Error())
}

// slope returns the bytes per second of the least-squares line through the samples, which the initial burst does not affect.
func slope(samples []progressSample) float64 {
	var n, x, y, xx, xy float64
	for _, s := range samples {
		n, x, y, xx, xy = n+1, x+s.seconds, y+s.bytes, xx+s.seconds*s.seconds, xy+s.seconds*s.bytes
	}
	return (n*xy - x*y) / (n*xx - x*x)
}
