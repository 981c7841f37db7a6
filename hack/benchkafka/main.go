// Command benchkafka compares Highwater with Apache Kafka and with a minimal replicator, the floor. It exits 1 if a goal
// is missed, and 3 if it cannot run here. Run it from the root of the repository; README.md here has the method.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/hack/benchkafka/cluster"
	"github.com/highwater-io/highwater/hack/benchkafka/floor"
	"github.com/highwater-io/highwater/hack/benchkafka/report"
	"github.com/highwater-io/highwater/internal/testkit/benchpage"
	"github.com/highwater-io/highwater/test/kafkajars"
)

// kafkaVersion is the newest release of Kafka 4. The compatibility tests use the version in hack/kafka/pom.xml.
const kafkaVersion = "4.4.0"

var errNotLinux = errors.New("the benchmark reads process statistics that only Linux provides")

func main() {
	var err error
	if len(os.Args) == 3 && os.Args[1] == cluster.FloorCommand {
		err = runFloorNode(os.Args[2])
	} else {
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		err = run(ctx, os.Args[1:])
		stop()
	}
	switch {
	case err == nil, errors.Is(err, flag.ErrHelp):
	case errors.Is(err, kafkajars.ErrMissing): // fetch.sh has printed NOT RUN
		os.Exit(3)
	case errors.Is(err, errNotLinux):
		fmt.Fprintln(os.Stderr, "NOT RUN:", err)
		os.Exit(3)
	default:
		fmt.Fprintln(os.Stderr, "bench-kafka:", err)
		os.Exit(1)
	}
}

func runFloorNode(argument string) error {
	var config floor.Config
	if err := json.Unmarshal([]byte(argument), &config); err != nil {
		return err
	}
	return floor.Main(config)
}

func run(ctx context.Context, args []string) error {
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
	if err := publish(results, o); err != nil {
		return err
	}
	if missed := results.Missed(); len(missed) > 0 {
		return fmt.Errorf("goals missed: %d", len(missed))
	}
	return nil
}

// measure runs the workloads. It saves and returns the finished ones even if a later one fails.
func measure(ctx context.Context, o options) (report.Results, error) {
	results := report.Results{Scale: o.scale, Workloads: map[string]report.Workload{}}
	if runtime.GOOS != "linux" {
		return results, errNotLinux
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
	dir, err := os.MkdirTemp("", "highwater-bench-kafka-")
	if err != nil {
		return results, err
	}
	began := time.Now()
	if err = runStages(ctx, o, dir, results.Workloads); err == nil || ctx.Err() != nil {
		err = errors.Join(err, os.RemoveAll(dir))
	} else {
		err = fmt.Errorf("%w; the nodes' logs and data are in %s", err, dir)
	}
	if len(results.Workloads) == 0 {
		return results, err
	}
	results.Measured = strings.TrimSpace(benchpage.Measured())
	fmt.Printf("Finished after %v; saving the rounds to %s\n", time.Since(began).Round(time.Second), o.json)
	return results, errors.Join(err, writeResults(o.json, results))
}

// fetchKafka selects a version of Kafka for the scripts in hack/kafka, downloads it, and names it and the JVM.
func fetchKafka(ctx context.Context, version string) (string, error) {
	if err := os.Setenv("KAFKA_VERSION", version); err != nil {
		return "", err
	}
	if err := kafkajars.Fetch(ctx); err != nil {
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
