package load

import (
	"strings"
	"testing"
	"time"
)

const javaOutput = `Warmup first 3000 records. Steady state results will print after the complete test summary.
In steady state.
9001 records sent, 1800.2 records/sec (1.76 MB/sec), 90.0 ms avg latency, 300.0 ms max latency.
15000 records sent, 4987.531172 records/sec (4.87 MB/sec), 12.31 ms avg latency, 300.00 ms max latency, 5 ms 50th, 40 ms 95th, 120 ms 99th, 280 ms 99.9th.
12000 steady state records sent, 5012.531328 records/sec (4.90 MB/sec), 4.20 ms avg latency, 61.00 ms max latency, 3 ms 50th, 11 ms 95th, 24 ms 99th, 55 ms 99.9th.
`

func TestJavaSummaryHasAllRecordsAndTheSteadyStateFigures(t *testing.T) {
	want := javaSummary{records: 15000, perSecond: 5012, p50: 3 * time.Millisecond, p99: 24 * time.Millisecond}
	for _, output := range []string{javaOutput, strings.ReplaceAll(javaOutput, "5012.", "5012,")} {
		if got, err := parseJavaSummary(output); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestJavaProgressIsNotASummary(t *testing.T) {
	progress, _, _ := strings.Cut(javaOutput, "15000 records")
	if got, err := parseJavaSummary(progress); err == nil {
		t.Errorf("got %+v, want an error", got)
	}
}
