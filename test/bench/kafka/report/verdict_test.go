package report

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

func thrice(s Sample) Series { return Series{Rounds: []Sample{s, s, s}} }

func TestVerdict(t *testing.T) {
	release := durations(90, 100, 80)
	slow, fast := thrice(Sample{ClientRate: 1}), thrice(Sample{ClientRate: 2})
	small, large := thrice(Sample{Elapsed: 1, PeakRSS: 1}), thrice(Sample{Elapsed: 1, PeakRSS: 2})
	for _, c := range []struct {
		name, workload string
		results        Workload
		want           string
	}{
		{"alone", "txn", Workload{Highwater: slow}, ""},
		{"far from the floor", "txn", Workload{Highwater: slow, Floor: fast}, ""},
		{"higher rate", "txn", Workload{Highwater: fast, Release: slow, Kafka: slow}, ""},
		{"tie with Kafka", "kill", Workload{Highwater: release, Kafka: release}, ""},
		{"Kafka wins 1 round", "kill", Workload{Highwater: durations(1, 9, 1), Kafka: durations(2, 2, 2)}, ""},
		{"Kafka wins 2 rounds", "kill", Workload{Highwater: durations(2, 10, 40), Kafka: durations(1, 10, 20)},
			"Failover after kill -9: Kafka wins, ratio 2.00 (1.00–2.00)"},
		{"smaller slowdown of slower systems", "cold-read", Workload{
			Highwater: thrice(Sample{P99: 14, UndisturbedP99: 10}),
			Release:   thrice(Sample{P99: 15, UndisturbedP99: 15}),
			Kafka:     thrice(Sample{P99: 110, UndisturbedP99: 100}),
		}, ""},
		{"overlapping rounds", "kill", Workload{Highwater: durations(150, 150, 99), Release: release}, ""},
		{"within the margin", "kill", Workload{Highwater: durations(108, 120, 104), Release: release}, ""},
		{"beyond the spread", "kill", Workload{Highwater: durations(108, 106, 120), Release: release},
			"Failover after kill -9: slower than the release, ratio 1.20 (1.06–1.50)"},
		{"lower rate", "txn", Workload{Highwater: slow, Release: fast},
			"Transaction commits per second: slower than the release, ratio 0.50 (0.50–0.50)"},
		{"too few rounds", "kill", Workload{Highwater: durations(9, 9), Release: durations(1, 1)}, ""},
		{"more memory than the release", "idle", Workload{Highwater: large, Release: small}, ""},
		{"more memory than Kafka", "bulk", Workload{Highwater: large, Kafka: small},
			"Peak RSS, bulk 1 KiB, 12 partitions: Kafka wins, ratio 2.00 (2.00–2.00)"},
	} {
		results := Results{Workloads: map[string]Workload{c.workload: c.results}}
		if got := strings.Join(results.Missed(), "\n"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// The published minimum, median and maximum ratios to Kafka serve as 3 rounds, which the release has in another order.
func TestEveryRowIsPublishedAndASlowdownOfItFails(t *testing.T) {
	page, err := os.ReadFile("../../../../" + benchmark.Page)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range slices.Concat(rows, delayedRows) {
		_, cells, found := strings.Cut(string(page), "\n| "+row.title+" | ")
		if !found {
			t.Errorf("%s is not published; run make bench-kafka BENCH_ARGS=-write", row.title)
		}
		if !found || row.metric.relative || row.metric.highwaterOnly {
			continue
		}
		var median, low, high float64
		if _, err := fmt.Sscanf(strings.Split(cells, " | ")[2], "%f (%f–%f)", &median, &low, &high); err != nil {
			t.Fatalf("%s: %v", row.title, err)
		}
		rounds := map[System][]float64{Highwater: {median, high, low}, Release: {low, median, high}, Kafka: {1, 1, 1}}
		listed := strings.Contains(string(page), "\n- "+row.title+": Kafka wins")
		if c := row.compare(rounds); c.kafkaWins() != listed || c.regressed() {
			t.Errorf("%s: Kafka wins: %t, the page says so: %t, regressed: %t", row.title, c.kafkaWins(), listed, c.regressed())
		}
		worse := high * 1.1
		if row.metric.higherIsBetter {
			worse = low / 1.1
		}
		rounds[Highwater] = slices.Repeat([]float64{worse}, 3)
		if !row.metric.memory && !row.compare(rounds).regressed() {
			t.Errorf("%s: 10%% beyond the worst round passes", row.title)
		}
	}
}
