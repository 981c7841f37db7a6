package report

import (
	"fmt"
	"strconv"
)

// row is one comparison.
type row struct {
	title string
	// workloads are those that it needs. Of several, each round takes the highest value.
	workloads []string
	metric    metric
	// goal is the highest acceptable median ratio of Highwater to Kafka, or 0.
	goal float64
}

func of(workloads ...string) []string { return workloads }

var rows = []row{
	{"CPU per record, bulk 1 KiB, 12 partitions", of("bulk"), cpu, 0.33},
	{"CPU per record, bulk 1 KiB, 500 partitions", of("bulk-500"), cpu, 0.33},
	{"CPU per record, bulk 100 B lz4, 12 partitions", of("bulk-lz4"), cpu, 0.33},
	{"CPU per record, steady 5,000/s", of("steady"), cpu, 0.33},
	{"p99 latency, steady 5,000/s", of("steady"), p99, 0.33},
	{"p50 latency, one record at a time", of("single"), p50, 0.5},
	{"CPU per record, consume", of("consume"), cpu, 0.2},
	{"Peak RSS, bulk 1 KiB, 12 partitions", of("bulk"), rss, 0.05},

	{"Peak RSS, worst of the workloads above", of("steady", "single", "bulk", "bulk-lz4", "bulk-500", "consume"), rss, 0},
	{"p50 latency, steady 5,000/s", of("steady"), p50, 0},
	{"CPU per record, one record at a time", of("single"), cpu, 0},
	{"CPU per record, consumer group", of("group"), cpu, 0},
	{"CPU per record, Java producer, bulk", of("java-bulk"), cpu, 0},
	{"CPU per record, Java producer, steady", of("java-steady"), cpu, 0},
	{"p99 latency, Java producer, steady", of("java-steady"), p99, 0},
	{"CPU per record, TLS, bulk", of("tls-bulk"), cpu, 0},
	{"CPU per record, TLS, steady", of("tls-steady"), cpu, 0},
	{"p99 latency, TLS, steady", of("tls-steady"), p99, 0},
	{"Rebalance after a member joins", of("rebalance"), elapsed, 0},
	{"Cold start", of("cold-start"), elapsed, 0},
	{"Failover after kill -9", of("kill"), elapsed, 0},
	{"Failover after SIGSTOP", of("freeze"), elapsed, 0},

	{"Throughput, bulk 1 KiB, 12 partitions", of("bulk"), throughput, 0},
	{"Throughput, bulk 1 KiB, 500 partitions", of("bulk-500"), throughput, 0},
	{"Throughput, bulk 100 B lz4, 12 partitions", of("bulk-lz4"), throughput, 0},
	{"Throughput, consume", of("consume"), throughput, 0},
	{"Throughput, consumer group", of("group"), throughput, 0},
	{"Throughput, Java producer, bulk", of("java-bulk"), throughput, 0},
	{"Throughput, TLS, bulk", of("tls-bulk"), throughput, 0},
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
		all = append(all, comparison{
			row:     row,
			values:  map[System]*spread{Highwater: spreadOf(highwater), Kafka: spreadOf(kafka), Floor: spreadOf(floor)},
			toKafka: spreadOf(ratios(highwater, kafka)),
			toFloor: spreadOf(ratios(highwater, floor)),
		})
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
	return highest
}

func (c comparison) missed() bool { return c.goal > 0 && c.toKafka != nil && c.toKafka.median > c.goal }

func (c comparison) kafkaWins() bool {
	if c.toKafka == nil {
		return false
	}
	if c.metric.higherIsBetter {
		return c.toKafka.median < 1
	}
	return c.toKafka.median > 1
}

func (c comparison) goalText() string { return strconv.FormatFloat(c.goal, 'f', -1, 64) }

// Missed describes each goal whose median ratio is too high.
func (r Results) Missed() []string {
	var missed []string
	for _, c := range r.comparisons() {
		if !c.missed() {
			continue
		}
		text := fmt.Sprintf("%s: %s of Kafka's against a goal of %s", c.title, significant(c.toKafka.median, 3), c.goalText())
		if floor := spreadOf(ratios(r.rounds(c.row, Floor), r.rounds(c.row, Kafka))); floor != nil {
			text += "; the floor is at " + formatRatio(floor.median)
		}
		missed = append(missed, text)
	}
	return missed
}

// Complete returns an error unless Highwater and Kafka ran at least minRounds full-length rounds for every row.
func (r Results) Complete(minRounds int) error {
	if r.Scale < 1 {
		return fmt.Errorf("the rounds were shortened by -scale=%v", r.Scale)
	}
	for _, row := range rows {
		if count := min(len(r.rounds(row, Highwater)), len(r.rounds(row, Kafka))); count < minRounds {
			return fmt.Errorf("%q has %d of %d rounds on both systems", row.title, count, minRounds)
		}
	}
	return nil
}
