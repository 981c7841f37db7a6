// Package kafka compares Highwater with its last release, Apache Kafka and a minimal replicator, the floor. It
// exits 1 if Kafka wins a row or the release is faster, and 3 if it cannot run here. Run it from the root of the
// repository; README.md here has the method.
package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/bench/kafka/floor"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// kafkaVersion is the newest release of Kafka 4. The compatibility tests use the version in hack/kafka/pom.xml.
const kafkaVersion = "4.4.0"

// RunFloorNode runs one node of the floor until it is killed. Its only argument is the config in JSON.
func RunFloorNode(_ context.Context, args []string) error {
	signal.Reset() // The floor takes no context.
	var config floor.Config
	if err := json.Unmarshal([]byte(strings.Join(args, " ")), &config); err != nil {
		return err
	}
	return floor.Main(config)
}

// Run runs the benchmark with the flags in args.
func Run(ctx context.Context, args []string) error {
	o, err := parseOptions(args, os.Stderr)
	if err != nil {
		return err
	}
	var results report.Results
	if o.from != "" {
		results, err = readRuns(strings.Split(o.from, ","))
	} else {
		results, err = measure(ctx, o)
	}
	if len(results.Workloads) > 0 {
		fmt.Print("\n", results.Markdown())
	}
	if err != nil {
		return err
	}
	failures := benchmark.Failures(results.Missed())
	return errors.Join(publish(results, o), failures.Err())
}

// measure runs the workloads. It saves and returns the finished ones even if a later one fails.
func measure(ctx context.Context, o options) (report.Results, error) {
	results := report.Results{Scale: o.scale, Workloads: map[string]report.Workload{}}
	if runtime.GOOS != "linux" {
		return results, fmt.Errorf("%w: only Linux provides the process statistics", program.ErrNotRun)
	}
	var err error
	if slices.Contains(o.systems, report.Kafka) || o.needsJavaClient() {
		if results.Peer, err = fetchKafka(ctx, o.kafka); err != nil {
			return results, err
		}
	}
	if _, err := os.Stat(o.node); err != nil && slices.Contains(o.systems, report.Highwater) {
		return results, fmt.Errorf("%w; run make build, or set -node", err)
	}
	if slices.Contains(o.systems, report.Release) {
		if results.Release, o.releaseNode, err = buildRelease(ctx, o.release); err != nil {
			return results, err
		}
	}
	began := time.Now()
	err = benchmark.InTempDir(ctx, "bench-kafka", func(dir string) error {
		return runStages(ctx, o, dir, results.Workloads)
	})
	if len(results.Workloads) == 0 {
		return results, err
	}
	results.Measured = strings.TrimSpace(benchmark.Measured())
	fmt.Printf("Finished after %v; saving the rounds to %s\n", time.Since(began).Round(time.Second), o.json)
	return results, errors.Join(err, writeResults(o.json, results))
}

// Fetch is fetchKafka for the default version.
func Fetch(ctx context.Context) (string, error) { return fetchKafka(ctx, kafkaVersion) }

// fetchKafka selects a version of Kafka for the scripts in hack/kafka, downloads it, and names it and the JVM.
func fetchKafka(ctx context.Context, version string) (string, error) {
	if err := os.Setenv("KAFKA_VERSION", version); err != nil {
		return "", err
	}
	if err := kafkacluster.Fetch(ctx); err != nil {
		return "", err
	}
	output, err := exec.CommandContext(ctx, "java", "--version").Output()
	if err != nil {
		return "", fmt.Errorf("java --version: %w", err)
	}
	java, _, _ := strings.Cut(string(output), "\n")
	words := strings.Fields(java)
	return fmt.Sprintf("Apache Kafka %s on %s.", version, strings.Join(words[:min(2, len(words))], " ")), nil
}
