package report

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func round(s Sample) Series { return Series{Rounds: []Sample{s}} }

func TestMissedGoals(t *testing.T) {
	type workloads = map[string]Workload
	commits := func(count int64, p50 time.Duration) Series {
		return round(Sample{Records: count, Elapsed: time.Second, P50: p50})
	}
	for name, c := range map[string]struct {
		workloads workloads
		want      []string
	}{
		"exactly the goal":      {workloads: workloads{"consume": {Highwater: costs(15), Floor: costs(10)}}},
		"one bad round":         {workloads: workloads{"consume": {Highwater: costs(10, 90, 10), Floor: costs(10, 10, 10)}}},
		"without the reference": {workloads: workloads{"consume": {Highwater: costs(90), Kafka: costs(1)}}},
		"the ratio of the medians would pass": {
			workloads{"consume": {Highwater: costs(20, 100, 400), Floor: costs(10, 100, 200)}},
			[]string{"CPU per record, consume: 2.00 × floor against a goal of ≤ 1.5 × floor"},
		},
		"relative to Kafka": {
			workloads{"copy": {Highwater: durations(5), Kafka: durations(10)}, "create": {Highwater: durations(2), Kafka: durations(10)}},
			[]string{"Copy 1 GB to 2 new replicas: 0.500 × Kafka against a goal of ≤ 0.4 × Kafka"},
		},
		"exactly a lower bound": {workloads: workloads{"txn": {Highwater: commits(200, 1), Kafka: commits(100, 2)}}},
		"below a lower bound": {
			workloads{"txn": {Highwater: commits(190, 1), Kafka: commits(100, 2)}},
			[]string{"Transaction commits per second: 1.90 × Kafka against a goal of ≥ 2 × Kafka"},
		},
		"relative to another workload": {
			workloads{"flush-500": {Highwater: durations(3)}, "flush-12": {Highwater: durations(2), Kafka: durations(9)}},
			[]string{"Time with fsync, 500 relative to 12 partitions: 1.50 × against a goal of ≤ 1.20 ×"},
		},
		"without the other workload": {workloads: workloads{"flush-500": {Highwater: durations(3)}}},
		"relative to undisturbed": {
			workloads{
				"cold-read":  {Highwater: round(Sample{P99: 15, UndisturbedP99: 10}), Kafka: round(Sample{P99: 90, UndisturbedP99: 10})},
				"compaction": {Highwater: round(Sample{P99: 16, UndisturbedP99: 10})},
			},
			[]string{"p99 during compaction, relative to undisturbed: 1.60 × against a goal of ≤ 1.50 ×"},
		},
		"exactly the absolute goals": {workloads: workloads{"idle": {Highwater: round(Sample{Elapsed: 100, NodeCPU: 5, PeakRSS: 512 << 20})}}},
		"above the absolute goals": {
			workloads{"idle": {Highwater: round(Sample{Elapsed: 100, NodeCPU: 6, PeakRSS: 513 << 20})}},
			[]string{
				"CPU of a broker with 20,000 idle replicas: 6.0% of a core against a goal of ≤ 5.0% of a core",
				"RSS of a broker with 20,000 idle replicas: 513 MiB against a goal of ≤ 512 MiB",
			},
		},
	} {
		if got := (Results{Workloads: c.workloads}).Missed(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRunWithoutKafkaReportsMissedAndUncheckedGoals(t *testing.T) {
	text := Results{Workloads: map[string]Workload{"flush-500": {Highwater: durations(3)}, "flush-12": {Highwater: durations(2)}}}.Comparison()
	for _, want := range []string{"| ≤ 0.2 × Kafka (not checked) |", "| ≤ 1.20 × **missed** |", "**Missed goals:**\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}

func TestASmallerSlowdownOfASlowerKafkaIsNoWin(t *testing.T) {
	r := Results{Workloads: map[string]Workload{"cold-read": {
		Highwater: round(Sample{P99: 14, UndisturbedP99: 10}), Kafka: round(Sample{P99: 110, UndisturbedP99: 100}),
	}}}
	if wins := r.kafkaWins(); wins != nil {
		t.Errorf("got %q", wins)
	}
}
