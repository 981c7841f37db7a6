package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// row is one comparison.
type row struct {
	title string
	source
	metric metric
}

// source names the workloads that a row needs.
type source struct {
	// Of several workloads, each round takes the highest value.
	workloads []string
	// baseline, if set, is a workload whose value in the same round and system divides that value.
	baseline string
}

// maxRounds limits the rounds of the workloads that take about a minute for each.
var maxRounds = map[string]int{"create": 3, "rejoin": 3, "idle": 3}

// Rounds returns how many of the requested rounds a workload runs.
func Rounds(workload string, requested int) int {
	if TableOf(workload) != MainTable {
		return min(requested, minJudgedRounds)
	}
	return min(requested, cmp.Or(maxRounds[workload], requested))
}

func of(workloads ...string) source { return source{workloads: workloads} }

func (s source) over(baseline string) source {
	s.baseline = baseline
	return s
}

var rows = []row{
	{"CPU per record, steady 5,000/s", of("steady"), cpu},
	{"CPU per record, bulk 1 KiB, 500 partitions", of("bulk-500"), cpu},
	{"CPU per record, consume", of("consume"), cpu},
	{"p50 latency, one record at a time", of("single"), p50},
	{"p99 latency, steady 5,000/s", of("steady"), p99},
	{"Time with fsync, 500 partitions", of("flush-500"), elapsed},
	{"Time with fsync, 500 relative to 12 partitions", of("flush-500").over("flush-12"), elapsedFactor},
	{"Create 4,000 partitions and write to each", of("create"), elapsed},
	{"Rejoin 4,000 ISRs after kill -9", of("rejoin"), elapsed},
	{"Copy 1 GB to 2 new replicas", of("copy"), elapsed},
	{"p50 latency, transaction commit", of("txn"), p50},
	{"Transaction commits per second", of("txn"), throughput},
	{"p99 during uncached reads, relative to undisturbed", of("cold-read"), slowdown},
	{"p99 during compaction, relative to undisturbed", of("compaction"), slowdown},
	{"CPU of a broker with 20,000 idle replicas", of("idle"), nodeLoad},
	{"RSS of a broker with 20,000 idle replicas", of("idle"), nodeRSS},
	{"Peak RSS, bulk 1 KiB, 12 partitions", of("bulk"), rss},

	{"CPU per record, bulk 1 KiB, 12 partitions", of("bulk"), cpu},
	{"CPU per record, bulk 100 B lz4, 12 partitions", of("bulk-lz4"), cpu},
	{"Peak RSS, worst of steady, single, bulk and consume", of("steady", "single", "bulk", "bulk-lz4", "bulk-500", "consume"), rss},
	{"p50 latency, steady 5,000/s", of("steady"), p50},
	{"CPU per record, steady 1,000/s", of("light"), cpu},
	{"p50 latency, steady 1,000/s", of("light"), p50},
	{"CPU per record, one record at a time", of("single"), cpu},
	{"CPU per record, consumer group", of("group"), cpu},
	{"CPU per record, queue with 1 consumer", of("queue-1"), cpu},
	{"CPU per record, queue with 16 consumers", of("queue-16"), cpu},
	{"CPU per record, queue with 200 consumers", of("queue-200"), cpu},
	{"CPU per record, Java producer, bulk", of("java-bulk"), cpu},
	{"CPU per record, Java producer, steady", of("java-steady"), cpu},
	{"p99 latency, Java producer, steady", of("java-steady"), p99},
	{"CPU per login, storm of 5,000 clients", of("logins"), cpu},
	{"p99 latency during a storm of logins", of("logins"), p99},
	{"Time with fsync, 12 partitions", of("flush-12"), elapsed},
	{"p99 latency during uncached reads", of("cold-read"), p99},
	{"p99 latency during compaction", of("compaction"), p99},
	{"Rebalance after a member joins", of("rebalance"), elapsed},
	{"Cold start", of("cold-start"), elapsed},
	{"Failover after kill -9", of("kill"), elapsed},
	{"Failover after SIGSTOP", of("freeze"), elapsed},

	{"Throughput, bulk 1 KiB, 12 partitions", of("bulk"), throughput},
	{"Throughput, bulk 1 KiB, 500 partitions", of("bulk-500"), throughput},
	{"Throughput, bulk 100 B lz4, 12 partitions", of("bulk-lz4"), throughput},
	{"Throughput, consume", of("consume"), throughput},
	{"Throughput, consumer group", of("group"), throughput},
	{"Throughput, queue with 1 consumer", of("queue-1"), throughput},
	{"Throughput, queue with 16 consumers", of("queue-16"), throughput},
	{"Throughput, queue with 200 consumers", of("queue-200"), throughput},
	{"Throughput, Java producer, bulk", of("java-bulk"), throughput},
	{"Logins per second, storm of 5,000 clients", of("logins"), throughput},

	{"Plaintext: CPU per record, steady 5,000/s", of("plain-steady"), cpu},
	{"Plaintext: CPU per record, one record at a time", of("plain-single"), cpu},
	{"Plaintext: CPU per record, bulk 1 KiB", of("plain-bulk"), cpu},
	{"Plaintext: CPU per record, consume", of("plain-consume"), cpu},
	{"Plaintext: p50 latency, one record at a time", of("plain-single"), p50},
	{"Plaintext: p99 latency, steady 5,000/s", of("plain-steady"), p99},
	{"Plaintext: throughput, bulk 1 KiB", of("plain-bulk"), throughput},
}

// comparison is a row with its results. A spread has no rounds if a system that it needs did not run.
type comparison struct {
	row
	// ratios divides Highwater's value by each system's in the same round.
	values, ratios map[System]benchmark.Spread
}

func (r row) compare(rounds map[System][]float64) comparison {
	c := comparison{row: r, values: map[System]benchmark.Spread{}, ratios: map[System]benchmark.Spread{}}
	for system, values := range rounds {
		c.values[system] = benchmark.SpreadOf(values)
		if !r.metric.relative {
			c.ratios[system] = benchmark.SpreadOf(benchmark.Ratios(rounds[Highwater], values))
		}
	}
	return c
}

// comparisons returns the rows that any system has results for.
func (r Results) comparisons() []comparison {
	var all []comparison
	for _, row := range slices.Concat(rows, delayedRows) {
		rounds := map[System][]float64{}
		for _, system := range Systems() {
			if values := r.rounds(row, system); len(values) > 0 {
				rounds[system] = values
			}
		}
		if len(rounds) > 0 {
			all = append(all, row.compare(rounds))
		}
	}
	return all
}

// rounds returns a row's value in each round, or nil unless the system ran all its workloads.
func (r Results) rounds(row row, system System) []float64 {
	highest := benchmark.Each(r.Workloads[row.workloads[0]][system].Rounds, row.metric.value)
	for _, name := range row.workloads[1:] {
		values := benchmark.Each(r.Workloads[name][system].Rounds, row.metric.value)
		if len(values) != len(highest) {
			return nil
		}
		for i, value := range values {
			highest[i] = max(highest[i], value)
		}
	}
	if row.baseline != "" {
		return benchmark.Ratios(highest, benchmark.Each(r.Workloads[row.baseline][system].Rounds, row.metric.value))
	}
	return highest
}

// plaintextPrefix starts the names of the workloads that are published with their ratio to the floor.
const plaintextPrefix = "plain-"

// Complete returns an error unless every row has the full-length rounds of a request for minRounds, on each system that it needs.
// It ignores a part of Split that did not run at all.
func (r Results) Complete(minRounds int) error {
	if r.Scale < 1 {
		return fmt.Errorf("the rounds were shortened by -scale=%v", r.Scale)
	}
	parts := r.Split()
	for _, row := range slices.Concat(rows, delayedRows) {
		if _, ran := parts[TableOf(row.workloads[0])]; !ran {
			continue
		}
		want := Rounds(row.workloads[0], minRounds)
		for _, system := range Systems() {
			needed := system == Highwater || system == Release && r.Release != "" ||
				system == Kafka && !row.metric.highwaterOnly ||
				system == Floor && strings.HasPrefix(row.workloads[0], plaintextPrefix)
			if count := len(r.rounds(row, system)); needed && count < want {
				return fmt.Errorf("%q has %d of %d rounds on %s", row.title, count, want, system)
			}
		}
	}
	return nil
}
