package report

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// costs returns rounds of 1,000 records in 1 s with the given µs of CPU per record.
func costs(micros ...int) Series {
	var s Series
	for _, cost := range micros {
		s.Rounds = append(s.Rounds, Sample{Records: 1000, Elapsed: time.Second, CPU: time.Duration(cost) * time.Millisecond})
	}
	return s
}

func durations(seconds ...int) Series {
	var s Series
	for _, d := range seconds {
		s.Rounds = append(s.Rounds, Sample{Elapsed: time.Duration(d) * time.Second})
	}
	return s
}

func TestWorstRSSTakesEachRoundsHighestWorkload(t *testing.T) {
	r := Results{Workloads: map[string]Workload{
		"a": {Kafka: {Rounds: []Sample{{PeakRSS: 1}, {PeakRSS: 8}}}},
		"b": {Kafka: {Rounds: []Sample{{PeakRSS: 5}, {PeakRSS: 2}}}},
	}}
	if got := r.rounds(row{source: of("a", "b"), metric: rss}, Kafka); !slices.Equal(got, []float64{5, 8}) {
		t.Errorf("got %v", got)
	}
	if got := r.rounds(row{source: of("a", "absent"), metric: rss}, Kafka); got != nil {
		t.Errorf("got %v although a workload did not run", got)
	}
}

func example() Results {
	highwater, kafka := costs(30, 40, 50), costs(100, 100, 100)
	highwater.Warmup, kafka.Warmup = costs(30, 30, 30).Rounds, costs(300, 200, 100).Rounds
	highwater.Counted = &Sample{Records: 10, Requests: 5, ReplicaFetches: 8, Syscalls: 123, Switches: 45, SyscallSource: "all"}
	for i := range kafka.Rounds {
		kafka.Rounds[i].Elapsed /= 2
		kafka.Rounds[i].CompilerCPU = 25 * time.Millisecond
		kafka.Rounds[i].CPU += kafka.Rounds[i].CompilerCPU
		highwater.Rounds[i].IdleCPU = time.Duration(i+1) * 10 * time.Millisecond
	}
	return Results{Measured: "Measured here.", Peer: "Apache Kafka 4.", Release: "0.3.0", Workloads: map[string]Workload{
		"consume":       {Highwater: highwater, Kafka: kafka},
		"plain-consume": {Highwater: {Rounds: highwater.Rounds, Warmup: highwater.Warmup}, Floor: costs(20, 20, 20)},
		"kill":          {Highwater: durations(1, 3, 3), Kafka: durations(2, 2, 2)},
		"freeze":        {Highwater: durations(1, 1, 1), Kafka: durations(20, 20, 20), Release: durations(1, 2, 4)},
	}}
}

func TestMarkdown(t *testing.T) {
	want := strings.ReplaceAll(`Measured here. Apache Kafka 4.

| Measurement | Highwater | Kafka | Ratio (min–max) | Floor | Ratio to floor | 0.3.0 | Ratio to 0.3.0 |
|---|---:|---:|---:|---:|---:|---:|---:|
| CPU per record, consume | 40.0 µs | 100 µs | 0.40 (0.30–0.50) |  |  |  |  |
| Failover after kill -9 | 3.00 s | 2.00 s | 1.50 (0.50–1.50) |  |  |  |  |
| Failover after SIGSTOP | 1.00 s | 20.0 s | 0.050 (0.050–0.050) |  |  | 2.00 s | 0.50 (0.25–1.00) |
| Throughput, consume | 1.00k/s | 2.00k/s | 0.50 (0.50–0.50) |  |  |  |  |
| Plaintext: CPU per record, consume | 40.0 µs |  |  | 20.0 µs | 2.00 |  |  |

**Failed checks:**

- Failover after kill -9: Kafka wins, ratio 1.50 (0.50–1.50)
- Throughput, consume: Kafka wins, ratio 0.50 (0.50–0.50)

| Per record, 3 nodes together | Produce requests | Replica fetches | System calls | Context switches |
|---|---:|---:|---:|---:|
| ~consume~, Highwater | 0.50 | 0.80 | 12.3 | 4.5 |

System calls counted: all.

Highwater was stable after every warm-up.
Kafka reached the warm-up limit before it was stable in ~consume~ (JIT share 20%).
The idle systems used a median of 2% of a core during a round, and at most 3%.

`, "~", "`")
	if got := example().Markdown(); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestDelayedRowsAreInRoundTripsAndRelativeToNoDelay(t *testing.T) {
	const ms = time.Millisecond
	r := Results{Workloads: map[string]Workload{
		"rtt2-steady": {Highwater: thrice(Sample{P50: 3 * ms, P99: 5 * ms, RoundTrip: 2 * ms})},
		"rtt10-bulk":  {Highwater: thrice(Sample{Bytes: 160e6, Elapsed: 2 * time.Second})},
		"rtt0-bulk":   {Highwater: thrice(Sample{Bytes: 100e6, Elapsed: time.Second})},
	}}
	want := `| Measurement | Highwater | Kafka | Ratio (min–max) |
|---|---:|---:|---:|
| 10 ms: bulk into 1 partition | 80 MB/s |  |  |
| 10 ms: that rate relative to no delay | 0.80 × |  |  |
| 2 ms: p50 latency, steady 1,000/s | 1.50 round trips |  |  |
| 2 ms: p99 latency, steady 1,000/s | 2.50 round trips |  |  |
| No delay: bulk into 1 partition | 100 MB/s |  |  |

`
	if got := r.comparisonTable(); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestLoginRowsTakeTheRateFromTheStorm(t *testing.T) {
	storm := Sample{Records: 5000, Elapsed: time.Second, CPU: 2 * time.Second, ClientRate: 2500, P99: 30 * time.Millisecond}
	r := Results{Workloads: map[string]Workload{"logins": {Highwater: thrice(storm)}}}
	want := `| Measurement | Highwater | Kafka | Ratio (min–max) |
|---|---:|---:|---:|
| CPU per login, storm of 5,000 clients | 400 µs |  |  |
| p99 latency during a storm of logins | 30.0 ms |  |  |
| Logins per second, storm of 5,000 clients | 2.50k/s |  |  |

`
	if got := r.comparisonTable(); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestChartPlacesEachRatioAndMarksLosses(t *testing.T) {
	type dot struct {
		X     string `xml:"cx,attr"`
		Color string `xml:"fill,attr"`
	}
	var chart struct {
		Dots []dot `xml:"circle"`
	}
	if err := xml.Unmarshal([]byte(example().Chart()), &chart); err != nil {
		t.Fatal(err)
	}
	at := func(ratio float64) string { return fmt.Sprintf("%.1f", position(ratio)) }
	want := []dot{{at(0.4), colorRatio}, {at(1.5), colorBad}, {at(0.05), colorRatio}, {at(0.5), colorBad}}
	if !slices.Equal(chart.Dots, want) {
		t.Errorf("got %v, want %v", chart.Dots, want)
	}
	if position(0) != plotLeft || position(1000) != plotRight {
		t.Errorf("ratios outside the axis are at %v and %v", position(0), position(1000))
	}
}

func TestRunWithoutWarmupIsReportedAsUnstable(t *testing.T) {
	r := Results{Workloads: map[string]Workload{"bulk": {Kafka: costs(100)}, "kill": {Kafka: durations(9)}}}
	if got, want := r.warmup(Kafka), "Kafka reached the warm-up limit before it was stable in `bulk`."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
