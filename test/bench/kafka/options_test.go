package kafka

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/test/bench/kafka/load"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

func TestBadOptionsNameTheRemedy(t *testing.T) {
	for args, want := range map[string]string{
		"-only=steady,fast":               `unknown name "fast"; choose from steady,`,
		"-systems=":                       "choose from highwater,release,kafka,floor",
		"-rounds=0":                       "use 1 to 50",
		"-scale=NaN":                      "use 0.01 to",
		"-write -warmup=0":                "remove -warmup",
		"-warmup=1h":                      "use 0 to",
		"-kafka=../4":                     "use a version such as",
		"-systems=floor -only=kill":       "add highwater to -systems",
		"-systems=kafka -only=idle":       "add highwater to -systems",
		"-systems=kafka -profile=x":       "needs highwater",
		"-write -only=steady":             "-write needs every workload",
		"-write -only=rtt10-*":            "set it to rtt*",
		"-only=rtt[":                      `unknown name "rtt["`,
		"-write -rounds=4":                "-write needs every workload",
		"-write -scale=0.5":               "-write needs every workload",
		"-write -systems=highwater,kafka": "-write needs every workload",
		"steady":                          "select workloads with -only",
	} {
		if _, err := parseOptions(strings.Fields(args), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", args, err, want)
		}
	}
}

func TestWorkloadsRunInTheirOwnOrder(t *testing.T) {
	o, err := parseOptions([]string{"-only=kill,steady,kill"}, io.Discard)
	if got := names(o.workloads, func(w load.Workload) string { return w.Name }); err != nil || got != "steady,kill" {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestAPatternSelectsWorkloadsWithTheirDelays(t *testing.T) {
	o, err := parseOptions([]string{"-only=rtt*-copy"}, io.Discard)
	got := names(o.workloads, func(w load.Workload) string { return w.Name + "=" + w.RoundTrip.String() })
	if err != nil || got != "rtt0-copy=0s,rtt10-copy=10ms,rtt2-copy=2ms" {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestTheDelayedWorkloadsArePublishedWithoutTheOthers(t *testing.T) {
	page, err := os.ReadFile("../../../" + benchmark.Page)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	o, err := parseOptions([]string{"-write", "-only=rtt*"}, io.Discard)
	delayed := allWorkloads().Split()[report.DelayedTable]
	if err := errors.Join(err, writeFile(benchmark.Page, page), publish(delayed, o)); err != nil {
		t.Fatal(err)
	}
	written, err := os.ReadFile(benchmark.Page)
	loopback, _, _ := strings.Cut(string(page), "<!-- end: make bench-kafka -->")
	if err != nil || !strings.HasPrefix(string(written), loopback) ||
		!strings.Contains(string(written), delayed.Markdown()) {
		t.Errorf("got %v and the page:\n%s", err, written)
	}
}

// allWorkloads returns results in which every system ran all its workloads.
func allWorkloads() report.Results {
	series := report.Series{Rounds: make([]report.Sample, publishedRounds)}
	for i := range series.Rounds {
		series.Rounds[i] = report.Sample{
			Records: 1, Bytes: 7, Elapsed: 2, CPU: 3, P50: 4, P99: 5, UndisturbedP99: 4, NodeCPU: 1, PeakRSS: 6,
			RoundTrip: 2,
		}
	}
	results := report.Results{Scale: 1, Release: "0.3.0", Workloads: map[string]report.Workload{}}
	for _, w := range load.Workloads() {
		results.Workloads[w.Name] = report.Workload{}
		for _, system := range report.Systems() {
			if w.RunsOn(system) {
				results.Workloads[w.Name][system] = report.Series{Rounds: series.Rounds[:report.Rounds(w.Name, publishedRounds)]}
			}
		}
	}
	return results
}

func TestRowsAndWorkloadsMatch(t *testing.T) {
	if err := allWorkloads().Complete(publishedRounds); err != nil {
		t.Errorf("a row has no workload: %v", err)
	}
	for _, w := range load.Workloads() {
		results := allWorkloads()
		delete(results.Workloads, w.Name)
		if results.Complete(publishedRounds) == nil {
			t.Errorf("no row reports the workload %s", w.Name)
		}
	}
}

func TestARunIsIncompleteWithoutASystem(t *testing.T) {
	omitted := map[string]report.System{
		"plain-steady": report.Floor, "create": report.Kafka, "idle": report.Release, "queue-1": report.Release,
	}
	for workload, system := range omitted {
		results := allWorkloads()
		delete(results.Workloads[workload], system)
		if results.Complete(publishedRounds) == nil {
			t.Errorf("the run is complete without %s on %s", workload, system)
		}
	}
}

func TestEachWorkloadCanRunAloneOnHighwater(t *testing.T) {
	for _, w := range load.Workloads() {
		if _, err := parseOptions([]string{"-only=" + w.Name, "-systems=highwater", "-rounds=1"}, io.Discard); err != nil {
			t.Errorf("%s: %v", w.Name, err)
		}
	}
}

func TestOnlyThePlainWorkloadsRunInPlaintextAndOnTheFloor(t *testing.T) {
	for _, w := range load.Workloads() {
		plain := strings.HasPrefix(w.Name, "plain-")
		if (w.Stage == load.Plaintext) != plain || w.RunsOn(report.Floor) != plain {
			t.Errorf("%s has the stage %d, and runs on the floor: %t", w.Name, w.Stage, w.RunsOn(report.Floor))
		}
	}
}

func TestOnlySlowWorkloadsRunFewerRounds(t *testing.T) {
	if got, want := [3]int{report.Rounds("steady", 5), report.Rounds("rejoin", 5), report.Rounds("rejoin", 1)}, [3]int{5, 3, 1}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSavedResultsReadBackUnchanged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bin", "results.json")
	if err := writeResults(path, allWorkloads()); err != nil {
		t.Fatal(err)
	}
	if got, err := readResults(path); err != nil || !reflect.DeepEqual(got, allWorkloads()) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestALaterRunCompletesAnEarlierOneOfTheSamePeer(t *testing.T) {
	interrupted, remainder := allWorkloads(), allWorkloads()
	delete(interrupted.Workloads, "kill")
	delete(remainder.Workloads, "steady")
	other := allWorkloads()
	other.Peer = "Apache Kafka 3.9.0."
	var paths []string
	for _, run := range []report.Results{interrupted, remainder, other} {
		paths = append(paths, filepath.Join(t.TempDir(), "run.json"))
		if err := writeResults(paths[len(paths)-1], run); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := readRuns(paths[:2]); err != nil || !reflect.DeepEqual(got, allWorkloads()) {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := readRuns(paths); err == nil {
		t.Error("runs against different versions of Kafka were combined")
	}
}
