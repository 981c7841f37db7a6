// Package plugin times the plugin's reports of clients on a local cluster with default settings, first small and then
// large. It fails if a report is wrong, or its median time exceeds the bound.
package plugin

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/test/devcluster"
)

const (
	bound  = 2 * time.Second
	rounds = 5
)

var sizes = []size{{partitions: 10, connections: 10}, {partitions: 10_000, connections: 2_000}}

// commands have a text that their output must contain.
var commands = []struct{ args, want string }{
	{"top", "User:" + admin}, {"top topic", "topic-"}, {"top user", "User:" + admin}, {"top group", group}, {"top broker", "BROKER"},
	{"clients", "idle-9"}, {"clients --closed --topic topic-0", "writer"}, {"access topic topic-0", admin}, {"groups", group},
}

// Run runs the benchmark with the flags in args.
func Run(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("bench plugin", flag.ContinueOnError)
	bin := flags.String("bin", "bin", "directory with the binaries")
	write := flags.Bool("write", false, "put the table into "+benchmark.Page)
	if err := flags.Parse(args); err != nil {
		return err
	}
	binaries, err := filepath.Abs(*bin)
	if err != nil {
		return err
	}
	return benchmark.InTempDir(ctx, "bench-plugin", func(dir string) error {
		c, err := devcluster.Start(ctx, devcluster.Options{Bin: binaries, Dir: filepath.Join(dir, "cluster"), DirectPeers: true, Out: os.Stdout})
		if err != nil {
			return err
		}
		defer c.Stop()
		table, failures, err := measure(ctx, c)
		if err != nil {
			return err
		}
		return benchmark.Report("bench-plugin", *write, table.String(), failures)
	})
}

func measure(ctx context.Context, c *devcluster.Cluster) (table *benchmark.Table, failures benchmark.Failures, err error) {
	l, err := startLoad(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	defer l.close()
	table = &benchmark.Table{Columns: []string{"Command"}}
	for _, command := range commands {
		table.Rows = append(table.Rows, []string{"`" + command.args + "`"})
	}
	for _, s := range sizes {
		if err := l.growTo(ctx, s); err != nil {
			return nil, nil, fmt.Errorf("grow to %s: %w", s, err)
		}
		table.Columns = append(table.Columns, s.String())
		for i, command := range commands {
			if err := l.touch(ctx); err != nil {
				return nil, nil, err
			}
			took, err := medianTime(ctx, c, command.args, command.want)
			if err != nil {
				return nil, nil, err
			}
			table.Rows[i] = append(table.Rows[i], fmt.Sprintf("%.2f s", took.Seconds()))
			if took > bound {
				failures = append(failures, fmt.Sprintf("%s took %s with %s", command.args, took, s))
			}
		}
	}
	return table, failures, nil
}

func medianTime(ctx context.Context, c *devcluster.Cluster, args, want string) (time.Duration, error) {
	var times []time.Duration
	for round := range rounds {
		start := time.Now()
		out, err := c.Highwater(ctx, strings.Fields(args)...)
		times = append(times, time.Since(start))
		if err != nil {
			return 0, err
		}
		// Later rounds can outlast the load that top reports.
		if round == 0 && !strings.Contains(string(out), want) {
			return 0, fmt.Errorf("the output of %s lacks %q:\n%.2000s", args, want, out)
		}
	}
	slices.Sort(times)
	return times[rounds/2], nil
}
