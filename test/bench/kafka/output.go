package kafka

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// chartFile is next to benchmark.Page.
const chartFile = "docs/benchmarks-kafka.svg"

func writeResults(path string, results report.Results) error {
	text, err := json.MarshalIndent(results, "", " ")
	if err != nil {
		return err
	}
	return writeFile(path, text)
}

// readRuns combines saved runs, such as an interrupted one and its remainder. A later run replaces a workload of an
// earlier one.
func readRuns(paths []string) (report.Results, error) {
	var combined report.Results
	for i, path := range paths {
		run, err := readResults(path)
		switch {
		case err != nil:
			return report.Results{}, err
		case i == 0:
			combined = run
		case run.Peer != combined.Peer || run.Release != combined.Release || run.Scale != combined.Scale:
			return report.Results{}, fmt.Errorf(
				"%s and %s differ in -kafka, -release, -scale or JVM; report them separately",
				paths[0], path)
		default:
			maps.Copy(combined.Workloads, run.Workloads)
		}
	}
	return combined, nil
}

func readResults(path string) (report.Results, error) {
	var results report.Results
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &results)
	}
	if err == nil && len(results.Workloads) == 0 {
		err = errors.New("it has no workloads")
	}
	if err != nil {
		return report.Results{}, fmt.Errorf("read %s: %w; -from takes a file that -json has saved", path, err)
	}
	return results, nil
}

// publish writes the chart and the page, if the options request them. Failed checks are published as such.
func publish(results report.Results, o options) error {
	if o.chart != "" {
		if err := writeFile(o.chart, []byte(results.Chart())); err != nil {
			return err
		}
	}
	if !o.write {
		return nil
	}
	if err := results.Complete(publishedRounds); err != nil {
		return fmt.Errorf("-write needs a complete run, but %w", err)
	}
	var errs []error
	for table, part := range results.Split() {
		errs = append(errs, writeTable(table, part))
	}
	return errors.Join(errs...)
}

func writeTable(table string, results report.Results) error {
	if table != report.MainTable {
		return benchmark.WritePage("bench-kafka BENCH_ARGS=-only="+table, results.Markdown())
	}
	image := fmt.Sprintf("![Ratios of Highwater to Apache Kafka](%s)\n\n", filepath.Base(chartFile))
	return errors.Join(
		benchmark.WritePage("bench-kafka", image+results.Markdown()),
		writeFile(chartFile, []byte(results.Chart())),
	)
}

func writeFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}
