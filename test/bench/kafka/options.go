package kafka

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/test/bench/kafka/load"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

type options struct {
	workloads []load.Workload
	systems   []report.System
	rounds    int
	scale     float64
	warmup    time.Duration

	node, kafka       string
	profile           string
	json, from, chart string
	write             bool

	// releaseNode is the executable of release, once that is built.
	release, releaseNode string
}

const (
	// publishedRounds is the default number of rounds, and the least that -write accepts.
	publishedRounds    = 5
	maxRounds          = 50
	minScale, maxScale = 0.01, 2.0
	maxWarmup          = 10 * time.Minute
)

var versionPattern = regexp.MustCompile(`^\d+\.\d+\.\d+$`)

func parseOptions(args []string, usage io.Writer) (options, error) {
	var o options
	workloadName := func(w load.Workload) string { return w.Name }
	systemName := func(s report.System) string { return string(s) }
	flags := flag.NewFlagSet("bench-kafka", flag.ContinueOnError)
	flags.SetOutput(usage)
	only := flags.String("only", names(load.Workloads(), workloadName),
		"workloads to run; * matches any text, so "+report.DelayedTable+" selects those with a delay between brokers")
	systems := flags.String("systems", names(report.Systems(), systemName), "systems to run")
	flags.IntVar(&o.rounds, "rounds", publishedRounds, fmt.Sprintf(
		"measured rounds of each workload, 1 to %d; create, rejoin, idle, %s and %s run at most 3",
		maxRounds, report.DelayedTable, report.QueueTable))
	flags.Float64Var(&o.scale, "scale", 1, fmt.Sprintf("factor for the length of a round, %v to %v", minScale, maxScale))
	flags.DurationVar(&o.warmup, "warmup", 3*time.Minute, fmt.Sprintf("limit of a cluster's first warm-up, 0 to %v; later workloads get half", maxWarmup))
	flags.StringVar(&o.node, "node", "bin/highwater-node", "Highwater's executable")
	flags.StringVar(&o.release, "release", "", "release or commit to compare with (default: the last release)")
	flags.StringVar(&o.kafka, "kafka", kafkaVersion, "version of Apache Kafka")
	flags.StringVar(&o.profile, "profile", "", "save CPU profiles of Highwater's nodes in this directory, from extra rounds")
	flags.StringVar(&o.json, "json", "bin/bench-kafka.json", "save every round in this file")
	flags.StringVar(&o.from, "from", "", "instead of measuring, report these comma-separated files that -json has saved")
	flags.StringVar(&o.chart, "chart", "", "save the chart in this SVG file")
	flags.BoolVar(&o.write, "write", false, "replace the tables and the chart of "+benchmark.Page)
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	var errs [3]error
	o.workloads, errs[0] = choose("-only", *only, load.Workloads(), workloadName)
	o.systems, errs[1] = choose("-systems", *systems, report.Systems(), systemName)
	o.node, errs[2] = filepath.Abs(o.node)
	if err := errors.Join(errs[:]...); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q; select workloads with -only", flags.Arg(0))
	}
	return o, o.validate()
}

func (o options) validate() error {
	runs := func(s report.System) bool { return slices.Contains(o.systems, s) }
	tables := map[string]bool{}
	for _, w := range o.workloads {
		tables[report.TableOf(w.Name)] = true
	}
	needed := slices.DeleteFunc(load.Workloads(), func(w load.Workload) bool { return !tables[report.TableOf(w.Name)] })
	wholeTables := len(o.workloads) == len(needed) && (runs(report.Floor) || !tables[report.MainTable])
	complete := wholeTables && o.rounds >= publishedRounds && o.scale >= 1 &&
		runs(report.Highwater) && runs(report.Kafka)
	switch {
	case o.rounds < 1 || o.rounds > maxRounds:
		return fmt.Errorf("-rounds is %d; use 1 to %d", o.rounds, maxRounds)
	case !(o.scale >= minScale && o.scale <= maxScale):
		return fmt.Errorf("-scale is %v; use %v to %v", o.scale, minScale, maxScale)
	case o.warmup < 0 || o.warmup > maxWarmup:
		return fmt.Errorf("-warmup is %v; use 0 to %v", o.warmup, maxWarmup)
	case !versionPattern.MatchString(o.kafka):
		return fmt.Errorf("-kafka is %q; use a version such as %s", o.kafka, kafkaVersion)
	case !slices.ContainsFunc(o.workloads, func(w load.Workload) bool { return len(o.systemsFor(w)) > 0 }):
		return errors.New("these systems run none of these workloads; add highwater to -systems")
	case o.profile != "" && !runs(report.Highwater):
		return errors.New("-profile needs highwater in -systems")
	case o.write && o.warmup == 0:
		return errors.New("-write does not publish results of a cold JVM; remove -warmup")
	case o.write && !complete:
		return fmt.Errorf("-write needs every workload and system, and at least %d full-length rounds; "+
			"remove -systems, -rounds and -scale, and remove -only or set it to %s or %s",
			publishedRounds, report.DelayedTable, report.QueueTable)
	}
	return nil
}

// systemsFor returns the selected systems that can run a workload.
func (o options) systemsFor(w load.Workload) []report.System {
	return slices.DeleteFunc(slices.Clone(o.systems), func(s report.System) bool { return !w.RunsOn(s) })
}

func (o options) needsJavaClient() bool {
	return slices.ContainsFunc(o.workloads, func(w load.Workload) bool { return w.Java })
}

// choose returns the items that a comma-separated list of names or patterns selects, in the order of all.
func choose[T any](flagName, list string, all []T, name func(T) string) ([]T, error) {
	wanted := strings.Split(list, ",")
	matches := func(want string, item T) bool {
		matched, _ := filepath.Match(want, name(item)) // A malformed pattern is reported as an unknown name.
		return matched
	}
	for _, want := range wanted {
		if !slices.ContainsFunc(all, func(item T) bool { return matches(want, item) }) {
			return nil, fmt.Errorf("%s has the unknown name %q; choose from %s", flagName, want, names(all, name))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool {
		return !slices.ContainsFunc(wanted, func(want string) bool { return matches(want, item) })
	}), nil
}

func names[T any](all []T, name func(T) string) string {
	var list []string
	for _, item := range all {
		list = append(list, name(item))
	}
	return strings.Join(list, ",")
}
