// Package operator measures how the operator keeps status current with thousands of Partitions, on a local cluster
// with a real API server and real nodes. It exits with 1 if a bound is exceeded. With -write, it also updates
// docs/benchmarks.md.
//
// Half of the Partitions are standalone and half belong to Topics, in topics of 50 with 3 replicas. Min ISR is 3 on
// every tenth topic and otherwise 2. One topic has a single replica on a fourth broker. BENCH_ARGS=-partitions=1000
// runs one size, and -topics=0 omits the last cluster.
//
//   - Mass change: kill -9 of a broker, and of the fourth when a quarter of the statuses are written. Every Partition
//     changes once.
//   - Recovery: Both pods are deleted while a new operator has every status to correct. It ends when the brokers have
//     their preferred leaderships back.
//   - Delays: From the append of the metadata record until a watch delivers a status with that state or a later one.
//     Counts that keep reversing are written less often, and are not measured.
//   - Writes: Every write request of the operator in the namespace, from the API server's audit log: also events,
//     Topics, the ReplicaSet and conflicts.
//   - Bare client: A program that only writes statuses, as a lower bound. It sends prepared minimal merge patches, 8 in
//     flight as in the operator, that make and undo the same change on copies of 500 Partitions. For this phase,
//     --watch-namespaces hides the copies from the operator.
//   - In turns: Another broker is killed. From the metadata record on, the operator runs for 250 ms and is then
//     suspended with SIGSTOP while the bare client writes as many statuses. A turn counts until its last status
//     arrives, and is followed by a rest of 100 ms, during which the operator's timers still run. Both sides thus share
//     changes in the machine's speed and the API server's garbage collections, which outweigh the bound's margin.
//   - Order: Writes in flight cannot be recalled, so the bound allows 4 rounds of them. In arrival order, nearly every
//     Partition could be ahead.
//   - Another ReplicaSet: About every second, its metadata changes; the delay lasts from the request until its
//     Partition or its counts show that. The frozen ReplicaSet's node gets SIGSTOP, and then 64 new Partitions.
//
// Unlike the bare client, the operator needs substantial CPU of its own, on cores that the API server already
// saturates. The control rows fail a run whose comparison is skewed in the operator's favor by statuses that it wrote
// twice, or by writes that outlasted its turn. If the API server used more CPU in the bare client's turns, the last
// control scales that client's time down accordingly.
//
// # Without Partition objects
//
// The last cluster has 5,000 Topics of 20 partitions with partitionObjects None; BENCH_ARGS=-partitions= runs only
// that. The API server, the operator and 1 voter are real. The 6 brokers are simulated (simulated.go), because 300,000
// replicas do not fit on a small machine. After the creation, the brokers report traffic on every partition, and one of
// them is overloaded. The operator is then restarted and a broker is killed, which changes half of the partitions of
// every Topic. Its delays count from the kill. A simulated broker rejoins no ISR, so there is no recovery.
package operator

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/program"
)

const (
	minPartitions = 1000
	maxPartitions = 20000
	minTopics     = 200
	maxTopics     = 20000
)

// Run runs the benchmark with the flags in args.
func Run(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("bench operator", flag.ContinueOnError)
	if runtime.GOOS != "linux" {
		return fmt.Errorf("%w: the benchmark reads memory and CPU usage from Linux's /proc", program.ErrNotRun)
	}
	partitions := flags.String("partitions", "1000,10000", "comma-separated numbers of Partitions; each gets a new cluster")
	topics := flags.Int("topics", 5000, "number of Topics in the cluster without Partition objects; 0 omits it")
	perTopic := flags.Int("topic-size", 20, "partitions of each of those Topics; fewer and larger Topics are created sooner")
	bin := flags.String("bin", "bin", "directory with highwater-node and highwater-operator")
	write := flags.Bool("write", false, "put the table into "+benchmark.Page)
	if err := flags.Parse(args); err != nil {
		return err
	}
	sizes, err := parseSizes(*partitions)
	if err != nil {
		return err
	}
	if *topics != 0 && (*topics < minTopics || *topics > maxTopics) {
		return fmt.Errorf("-topics: %d is invalid; use 0, or %d to %d", *topics, minTopics, maxTopics)
	}
	if *perTopic < 1 || *perTopic > hwv1alpha1.MaxTopicPartitions {
		return fmt.Errorf("-topic-size: %d is invalid; use 1 to %d", *perTopic, hwv1alpha1.MaxTopicPartitions)
	}
	ctrllog.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())

	return errors.Join(withPartitions(ctx, *bin, sizes, *write), withoutPartitions(ctx, *bin, *topics, *perTopic, *write))
}

func withPartitions(ctx context.Context, bin string, sizes []int, write bool) error {
	if len(sizes) == 0 {
		return nil
	}
	var all []results
	for _, size := range sizes {
		err := measure(ctx, bin, false, func(ctx context.Context, b *bench) error {
			b.results.partitions = size
			err := b.runPhases(ctx)
			all = append(all, b.results)
			return err
		})
		if err != nil {
			return fmt.Errorf("%d Partitions: %w", size, err)
		}
	}
	table, failures := tabulate(all)
	return benchmark.Report("bench-operator", write, table.String(), failures)
}

func withoutPartitions(ctx context.Context, bin string, topics, perTopic int, write bool) error {
	if topics == 0 {
		return nil
	}
	var table benchmark.Table
	var failures benchmark.Failures
	err := measure(ctx, bin, true, func(ctx context.Context, b *bench) error {
		b.partitionsPerTopic = int32(perTopic) //nolint:gosec // Run has checked it.
		r, err := b.runTopicPhases(ctx, topics)
		table, failures = tabulateTopics(topics, perTopic, r, b.results.peakMB)
		return err
	})
	if err != nil {
		return fmt.Errorf("%d Topics: %w", topics, err)
	}
	return benchmark.Report("bench-operator BENCH_ARGS=-partitions=", write, table.String(), failures)
}

func parseSizes(text string) (sizes []int, _ error) {
	if text == "" {
		return nil, nil
	}
	for field := range strings.SplitSeq(text, ",") {
		size, err := strconv.Atoi(strings.TrimSpace(field))
		if err != nil || size < minPartitions || size > maxPartitions || size%minPartitions != 0 {
			return nil, fmt.Errorf("-partitions: %q is invalid; use multiples of %d up to %d", field, minPartitions, maxPartitions)
		}
		sizes = append(sizes, size)
	}
	return sizes, nil
}
