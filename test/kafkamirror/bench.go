package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
)

const (
	benchPartitions, benchRecords, benchRecordBytes = 6, 400_000, 1000
	// The first rounds warm the JVMs up.
	warmupRounds, measuredRounds = 2, 3

	// maxAddedCPU bounds the CPU that a Mirror adds, relative to what MirrorMaker adds.
	maxAddedCPU = 0.2
	// direct is a producer to Highwater. The CPU that the brokers need for it is not counted as added by a copier.
	direct = "direct"
)

// sample is a round's throughput, and its CPU seconds per GB in Highwater's processes and MirrorMaker's.
type sample struct{ megabytesPerSecond, cpu float64 }

// mirrorBenchmark has a Mirror and MirrorMaker 2 copy backlogs in turns. Each sees a topic only once an ACL allows it.
type mirrorBenchmark struct {
	*migration
	seeds       []string
	admin       *kadm.Client
	mirrorMaker *procs.Process
}

func (m *migration) benchmark(ctx context.Context, write bool) (err error) {
	b := &mirrorBenchmark{migration: m}
	if b.seeds, err = m.Bootstrap(ctx, devcluster.SampleReplicaSet); err != nil {
		return err
	}
	if b.admin, err = kadm.NewOptClient(kgo.SeedBrokers(b.seeds...), kgo.MetadataMinAge(50*time.Millisecond)); err != nil {
		return err
	}
	defer b.admin.Close()
	if err := errors.Join(m.source.start(ctx), m.createMirror(ctx)); err != nil {
		return err
	}
	if b.mirrorMaker, err = startMirrorMaker(ctx, m.source, b.seeds); err != nil {
		return err
	}
	defer b.mirrorMaker.Kill()
	copiers, rounds := []string{direct, mirrorUser, mirrorMakerUser}, warmupRounds+measuredRounds
	samples, err := benchmark.InTurns(rounds, copiers, func(round int, copier string) (sample, error) {
		s, err := b.round(ctx, copier, fmt.Sprintf("%s-%d", copier, round))
		if err != nil {
			return s, fmt.Errorf("%s: %w", copier, err)
		}
		m.Say("round %d, %s: %.0f MB/s, %.1f CPU seconds per GB", round+1, copier, s.megabytesPerSecond, s.cpu)
		return s, nil
	})
	if err != nil {
		return err
	}
	return publish(write, warmMedian(samples[0]), warmMedian(samples[1]), warmMedian(samples[2]))
}

func (b *mirrorBenchmark) round(ctx context.Context, copier, topic string) (s sample, err error) {
	if copier == direct {
		var both errgroup.Group
		if _, err = b.admin.CreateTopic(ctx, benchPartitions, 3, nil, topic); err == nil {
			err = settle()
			both.Go(func() error { return fill(ctx, b.seeds, topic) })
			both.Go(func() (err error) { s, err = b.measure(ctx, topic, nil); return err })
		}
		err = errors.Join(err, both.Wait())
	} else {
		if _, err := b.source.admin.CreateTopic(ctx, benchPartitions, 1, map[string]*string{"min.insync.replicas": new("1")}, topic); err != nil {
			return s, err
		}
		if err := errors.Join(fill(ctx, b.source.seeds, topic), settle(), b.source.allowReading(ctx, copier, topic)); err != nil {
			return s, err
		}
		s, err = b.measure(ctx, topic, map[string][]int{mirrorMakerUser: {b.mirrorMaker.Pid()}}[copier])
		_, deleteErr := b.source.admin.DeleteTopic(ctx, topic)
		err = errors.Join(err, deleteErr, b.Wait(ctx, 20*time.Second)) // Until then, the copier would create the topic again.
	}
	_, deleteErr := b.admin.DeleteTopic(ctx, topic)
	return s, errors.Join(err, deleteErr)
}

// settle keeps the write-back of earlier records, and the hypervisor's page faults, out of a round.
func settle() error {
	syscall.Sync()
	return benchmark.TouchMemory(4 * benchRecords * benchRecordBytes)
}

// fill writes incompressible records in large batches.
func fill(ctx context.Context, seeds []string, topic string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(64<<10), kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return err
	}
	defer client.Close()
	value, results := make([]byte, benchRecordBytes), kgo.AbortingFirstErrPromise(client)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // It never fails.
	for i := range int32(benchRecords) {
		client.Produce(ctx, &kgo.Record{Partition: i % benchPartitions, Value: value}, results.Promise())
	}
	return results.Err()
}

// measure covers the time from the first committed record to the last, which leaves out the discovery of the topic.
func (b *mirrorBenchmark) measure(ctx context.Context, topic string, pids []int) (sample, error) {
	for _, name := range []string{"operator", devcluster.SamplePod(0), devcluster.SamplePod(1), devcluster.SamplePod(2)} {
		found, err := localkube.Signal(b.Dir, name, 0)
		if err != nil {
			return sample{}, err
		}
		pids = append(pids, found...)
	}
	var first, last struct {
		records int64
		at      time.Time
		cpu     time.Duration
	}
	err := wait.Poll{Within: patience, Every: 25 * time.Millisecond}.Until(ctx, func(ctx context.Context) error {
		ends, err := b.admin.ListEndOffsets(ctx, topic)
		if err = errors.Join(err, ends.Error()); err != nil {
			return err
		}
		last.records, last.at = 0, time.Now()
		ends.Each(func(end kadm.ListedOffset) { last.records += end.Offset })
		if last.cpu, err = procs.CPUTime(pids...); first.records == 0 {
			first = last
		}
		if last.records < benchRecords {
			return fmt.Errorf("%d of %d records have arrived", last.records, benchRecords)
		}
		return err
	})
	megabytes := float64(last.records-first.records) * benchRecordBytes / 1e6
	if err == nil && first.records > benchRecords/2 {
		err = errors.New("most records had arrived before the first sample")
	}
	return sample{megabytes / last.at.Sub(first.at).Seconds(), (last.cpu - first.cpu).Seconds() / megabytes * 1000}, err
}

func warmMedian(samples []sample) sample {
	warm := samples[warmupRounds:]
	return sample{
		benchmark.Median(benchmark.Each(warm, func(s sample) float64 { return s.megabytesPerSecond })),
		benchmark.Median(benchmark.Each(warm, func(s sample) float64 { return s.cpu })),
	}
}

func publish(write bool, base, ours, theirs sample) error {
	table := benchmark.Table{Columns: []string{"Measure", "Mirror", "MirrorMaker 2", "Ratio"}}
	add := func(name string, a, b float64) {
		table.Add(name, fmt.Sprintf("%.1f", a), fmt.Sprintf("%.1f", b), fmt.Sprintf("%.2f", a/b))
	}
	add("Throughput, MB/s", ours.megabytesPerSecond, theirs.megabytesPerSecond)
	add("CPU seconds per GB, with the brokers'", ours.cpu, theirs.cpu)
	add("CPU seconds per GB, beyond a direct producer's", ours.cpu-base.cpu, theirs.cpu-base.cpu)
	var failures benchmark.Failures
	added := (ours.cpu - base.cpu) / (theirs.cpu - base.cpu)
	failures.Check(added <= maxAddedCPU, "the Mirror adds %.2f times MirrorMaker's CPU, above %v", added, maxAddedCPU)
	return benchmark.Report("bench-mirror", write, table.String(), failures)
}
