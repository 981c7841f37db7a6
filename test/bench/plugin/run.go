// Package plugin times the plugin on local clusters with default settings, first small and then large: its reports of
// clients, and its commands for daily work, which it compares with Kafka's scripts. It fails if an output is wrong, or a
// median time exceeds its bound.
package plugin

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/test/devcluster"
)

var defaultSizes = []size{{partitions: 10, connections: 10}, {partitions: 10_000, connections: 2_000}}

// A run measures each command at each size.
type run struct {
	sizes    []size
	rounds   int
	jobs     []job
	failures benchmark.Failures
}

// A part fills a cluster of its own, and returns a table of times.
type part func(context.Context, *load) (*benchmark.Table, error)

// Run runs the benchmark with the flags in args.
func Run(ctx context.Context, args []string) error {
	r := &run{sizes: defaultSizes}
	flags := flag.NewFlagSet("bench plugin", flag.ContinueOnError)
	bin := flags.String("bin", "bin", "directory with the binaries")
	only := flags.String("only", "", "run one part: reports, or daily, which needs Java and Maven")
	flags.IntVar(&r.rounds, "rounds", 5, "runs of each command at each size")
	prefix := flags.String("job", "", "in the part daily, time only the commands that start with this text")
	quick := flags.Bool("quick", false, "check the benchmark itself, with 20 partitions as the large size")
	write := flags.Bool("write", false, "put the tables into "+benchmark.Page)
	if err := flags.Parse(args); err != nil {
		return err
	}
	names, parts := []string{"reports", "daily"}, map[string]part{"reports": r.timeReports, "daily": r.timeJobs}
	r.jobs = slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !strings.HasPrefix(j.args, *prefix) })
	switch {
	case len(r.jobs) == 0:
		return fmt.Errorf("no command starts with %q; see test/bench/plugin/jobs.go", *prefix)
	case r.rounds < 1:
		return errors.New("-rounds must be at least 1")
	case *write && (*only != "" || *prefix != "" || *quick):
		return errors.New("-write replaces all tables; omit -only, -job and -quick")
	case parts[*only] != nil:
		names = []string{*only}
	case *only != "":
		return fmt.Errorf("-only=%s is unknown; use reports or daily", *only)
	}
	if *quick {
		r.sizes = []size{defaultSizes[0], {partitions: 20, connections: 10}}
	}
	binaries, err := filepath.Abs(*bin)
	if err == nil && slices.Contains(names, "daily") {
		err = kafkacluster.FetchOracle(ctx)
	}
	if err != nil {
		return err
	}
	var tables strings.Builder
	for _, name := range names {
		if err := withLoad(ctx, binaries, func(l *load) error {
			table, err := parts[name](ctx, l)
			if err == nil {
				tables.WriteString(table.String())
			}
			return err
		}); err != nil {
			return err
		}
	}
	return benchmark.Report("bench-plugin", *write, tables.String(), r.failures)
}

func withLoad(ctx context.Context, binaries string, use func(*load) error) error {
	return benchmark.InTempDir(ctx, "bench-plugin", func(dir string) error {
		c, err := devcluster.Start(ctx, devcluster.Options{Bin: binaries, Dir: filepath.Join(dir, "cluster"), DirectPeers: true, Out: os.Stdout})
		if err != nil {
			return err
		}
		defer c.Stop()
		l, err := startLoad(ctx, c)
		if err != nil {
			return err
		}
		defer l.close()
		return use(l)
	})
}

// medianTime times a command whose first output must contain want. prepare, if any, precedes each round and is not timed.
func (r *run) medianTime(want string, prepare func() error, command func() ([]byte, error)) (time.Duration, error) {
	var times []time.Duration
	for round := range r.rounds {
		if prepare != nil {
			if err := prepare(); err != nil {
				return 0, err
			}
		}
		start := time.Now()
		out, err := command()
		times = append(times, time.Since(start))
		if err != nil {
			return 0, err
		}
		// Later rounds can outlast the load that top reports.
		if round == 0 && !strings.Contains(string(out), want) {
			return 0, fmt.Errorf("the output lacks %q:\n%.2000s", want, out)
		}
	}
	slices.Sort(times)
	return times[r.rounds/2], nil
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }
