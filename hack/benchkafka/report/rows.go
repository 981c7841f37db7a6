package report

import (
	"cmp"
	"fmt"
)

// row is one comparison.
type row struct {
	title string
	source
	metric metric
	goal   goal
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
	return min(requested, cmp.Or(maxRounds[workload], requested))
}

func of(workloads ...string) source { return source{workloads: workloads} }

func (s source) over(baseline string) source {
	s.baseline = baseline
	return s
}

var rows = []row{
	{"CPU per record, steady 5,000/s", of("steady"), cpu, goal{1.3, Floor}},
	{"CPU per record, bulk 1 KiB, 500 partitions", of("bulk-500"), cpu, goal{1.3, Floor}},
	{"CPU per record, consume", of("consume"), cpu, goal{1.5, Floor}},
	{"p50 latency, one record at a time", of("single"), p50, goal{1.5, Floor}},
	{"p99 latency, steady 5,000/s", of("steady"), p99, goal{0.15, Kafka}},
	{"Time with fsync, 500 partitions", of("flush-500"), elapsed, goal{0.2, Kafka}},
	{"Time with fsync, 500 relative to 12 partitions", of("flush-500").over("flush-12"), elapsedFactor, goal{1.2, absolute}},
	{"Create 4,000 partitions and write to each", of("create"), elapsed, goal{0.2, Kafka}},
	{"Rejoin 4,000 ISRs after kill -9", of("rejoin"), elapsed, goal{0.05, Kafka}},
	{"Copy 1 GB to 2 new replicas", of("copy"), elapsed, goal{0.4, Kafka}},
	{"p50 latency, transaction commit", of("txn"), p50, goal{0.5, Kafka}},
	{"Transaction commits per second", of("txn"), throughput, goal{2, Kafka}},
	{"p99 during uncached reads, relative to undisturbed", of("cold-read"), slowdown, goal{1.5, absolute}},
	{"p99 during compaction, relative to undisturbed", of("compaction"), slowdown, goal{1.5, absolute}},
	{"CPU of a broker with 20,000 idle replicas", of("idle"), nodeLoad, goal{0.05, absolute}},
	{"RSS of a broker with 20,000 idle replicas", of("idle"), nodeRSS, goal{512 << 20, absolute}},
	{"Peak RSS, bulk 1 KiB, 12 partitions", of("bulk"), rss, goal{0.05, Kafka}},

	{"CPU per record, bulk 1 KiB, 12 partitions", of("bulk"), cpu, goal{}},
	{"CPU per record, bulk 100 B lz4, 12 partitions", of("bulk-lz4"), cpu, goal{}},
	{"Peak RSS, worst of steady, single, bulk and consume", of("steady", "single", "bulk", "bulk-lz4", "bulk-500", "consume"), rss, goal{}},
	{"p50 latency, steady 5,000/s", of("steady"), p50, goal{}},
	{"CPU per record, one record at a time", of("single"), cpu, goal{}},
	{"CPU per record, consumer group", of("group"), cpu, goal{}},
	{"CPU per record, Java producer, bulk", of("java-bulk"), cpu, goal{}},
	{"CPU per record, Java producer, steady", of("java-steady"), cpu, goal{}},
	{"p99 latency, Java producer, steady", of("java-steady"), p99, goal{}},
	{"CPU per record, TLS, bulk", of("tls-bulk"), cpu, goal{}},
	{"CPU per record, TLS, steady", of("tls-steady"), cpu, goal{}},
	{"p99 latency, TLS, steady", of("tls-steady"), p99, goal{}},
	{"Time with fsync, 12 partitions", of("flush-12"), elapsed, goal{}},
	{"p99 latency during uncached reads", of("cold-read"), p99, goal{}},
	{"p99 latency during compaction", of("compaction"), p99, goal{}},
	{"Rebalance after a member joins", of("rebalance"), elapsed, goal{}},
	{"Cold start", of("cold-start"), elapsed, goal{}},
	{"Failover after kill -9", of("kill"), elapsed, goal{}},
	{"Failover after SIGSTOP", of("freeze"), elapsed, goal{}},

	{"Throughput, bulk 1 KiB, 12 partitions", of("bulk"), throughput, goal{}},
	{"Throughput, bulk 1 KiB, 500 partitions", of("bulk-500"), throughput, goal{}},
	{"Throughput, bulk 100 B lz4, 12 partitions", of("bulk-lz4"), throughput, goal{}},
	{"Throughput, consume", of("consume"), throughput, goal{}},
	{"Throughput, consumer group", of("group"), throughput, goal{}},
	{"Throughput, Java producer, bulk", of("java-bulk"), throughput, goal{}},
	{"Throughput, TLS, bulk", of("tls-bulk"), throughput, goal{}},
}

// comparison is a row with its results. A spread is nil if a system that it needs did not run.
type comparison struct {
	row
	values           map[System]*spread
	toKafka, toFloor *spread
}

// comparisons returns the rows that any system has results for.
func (r Results) comparisons() []comparison {
	var all []comparison
	for _, row := range rows {
		highwater, kafka, floor := r.rounds(row, Highwater), r.rounds(row, Kafka), r.rounds(row, Floor)
		if len(highwater)+len(kafka)+len(floor) == 0 {
			continue
		}
		c := comparison{row: row, values: map[System]*spread{Highwater: spreadOf(highwater), Kafka: spreadOf(kafka), Floor: spreadOf(floor)}}
		if !row.metric.relative {
			c.toKafka, c.toFloor = spreadOf(ratios(highwater, kafka)), spreadOf(ratios(highwater, floor))
		}
		all = append(all, c)
	}
	return all
}

// rounds returns a row's value in each round, or nil unless the system ran all its workloads.
func (r Results) rounds(row row, system System) []float64 {
	if system == Floor && row.metric.noFloor {
		return nil
	}
	highest := each(r.Workloads[row.workloads[0]][system].Rounds, row.metric.value)
	for _, name := range row.workloads[1:] {
		values := each(r.Workloads[name][system].Rounds, row.metric.value)
		if len(values) != len(highest) {
			return nil
		}
		for i, value := range values {
			highest[i] = max(highest[i], value)
		}
	}
	if row.baseline != "" {
		return ratios(highest, each(r.Workloads[row.baseline][system].Rounds, row.metric.value))
	}
	return highest
}

func (c comparison) kafkaWins() bool {
	if c.toKafka == nil {
		return false
	}
	if c.metric.higherIsBetter {
		return c.toKafka.median < 1
	}
	return c.toKafka.median > 1
}

// Complete returns an error unless every row has the full-length rounds of a request for minRounds, on each system that it needs.
func (r Results) Complete(minRounds int) error {
	if r.Scale < 1 {
		return fmt.Errorf("the rounds were shortened by -scale=%v", r.Scale)
	}
	for _, row := range rows {
		want := Rounds(row.workloads[0], minRounds)
		for _, system := range Systems() {
			needed := system == Highwater || system == Kafka && !row.metric.highwaterOnly || system == row.goal.reference
			if count := len(r.rounds(row, system)); needed && count < want {
				return fmt.Errorf("%q has %d of %d rounds on %s", row.title, count, want, system)
			}
		}
	}
	return nil
}
