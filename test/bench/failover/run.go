// Package failover measures how long clients wait when a node dies or leaves. Nodes, the producer and the admin client
// all have default settings. It fails when a time exceeds its bound.
package failover

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

type bench struct {
	bin, dir string
	kills    int
	random   *rand.Rand
	table    *benchmark.Table
	failures benchmark.Failures
}

// Run runs the benchmark with the flags in args.
func Run(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("bench failover", flag.ContinueOnError)
	b := &bench{table: &benchmark.Table{Columns: []string{"Fault", "Samples", "Min", "p50", "p90", "p99", "Max"}}}
	bin := flags.String("bin", "bin", "directory with highwater-node")
	write := flags.Bool("write", false, "put the table into "+benchmark.Page)
	only := flags.String("only", "", "one part: leader, both, quorum, stop or reset")
	flags.IntVar(&b.kills, "kills", 20, "how often each is done")
	seed := flags.Uint64("seed", 0, "of the moments; 0 draws one")
	if err := flags.Parse(args); err != nil {
		return err
	}
	switch {
	case b.kills < 1:
		return errors.New("-kills must be 1 or more")
	case !slices.Contains([]string{"", "leader", "both", "quorum", "stop", "reset"}, *only):
		return fmt.Errorf("-only=%s: want leader, both, quorum, stop or reset", *only)
	case *write && *only != "":
		return errors.New("-only measures a part, -write needs all of them")
	}
	if *seed == 0 {
		*seed = rand.Uint64()
	}
	b.random = rand.New(rand.NewPCG(*seed, 1))
	var err error
	if b.bin, err = filepath.Abs(*bin); err != nil {
		return err
	}
	fmt.Printf("KILLS=%d SEED=%d\n", b.kills, *seed)
	parts := []struct {
		name string
		run  func(context.Context, *cluster) error
		made func(context.Context, *bench, string) (*cluster, error)
	}{
		{"leader", b.killLeaders, dedicated}, {"quorum", b.killQuorumLeaders, dedicated}, {"stop", b.stopLeaders, dedicated},
		{"both", b.killBoth, combined}, {"stop", b.stopBoth, combined}, {"reset", b.resetConnections, proxied},
	}
	return benchmark.InTempDir(ctx, "bench-failover", func(dir string) error {
		b.dir = dir
		for _, part := range parts {
			if *only != "" && *only != part.name {
				continue
			}
			if err := b.part(ctx, part.name, part.made, part.run); err != nil {
				return fmt.Errorf("%s: %w", part.name, err)
			}
		}
		return benchmark.Report("bench-failover", *write, b.table.String(), b.failures)
	})
}

func (b *bench) part(ctx context.Context, name string, made func(context.Context, *bench, string) (*cluster, error), f func(context.Context, *cluster) error) error {
	c, err := made(ctx, b, filepath.Join(b.dir, fmt.Sprintf("%s-%d", name, len(b.table.Rows))))
	if err != nil {
		return err
	}
	defer c.close()
	return f(ctx, c)
}

// moment lets a time and a random part of a heartbeat's interval pass, so that no two of what is done fall into the same
// place of the nodes' periods.
func (b *bench) moment(ctx context.Context, least time.Duration) {
	timer := time.NewTimer(least + time.Duration(b.random.Int64N(int64(500*time.Millisecond))))
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

// row adds a fault's times, and checks that their quantile q is below the bound.
func (b *bench) row(fault string, times []time.Duration, q float64, bound time.Duration) {
	b.add(fault, times)
	got := benchmark.Quantile(times, q)
	b.failures.Check(got < bound, "%s: p%.0f is %s, not below %s", fault, 100*q, ms(got), ms(bound))
}

func (b *bench) add(fault string, times []time.Duration) {
	at := func(q float64) string { return ms(benchmark.Quantile(times, q)) }
	b.table.Add(fault, fmt.Sprint(len(times)), at(0), at(0.5), at(0.9), at(0.99), at(1))
}

func ms(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }

func say(format string, args ...any) {
	fmt.Printf("  "+format+"\n", args...)
}
