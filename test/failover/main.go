// Command failover measures how long clients wait when a node dies or leaves: real processes with default settings, a
// producer and an administrator with default settings, and the times as these see them. It fails when a goal of the
// design is missed. KILLS and SEED are flags here.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchpage"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench-failover:", err)
		os.Exit(1)
	}
}

type bench struct {
	bin, dir string
	kills    int
	random   *rand.Rand
	table    *benchpage.Table
	missed   []error
}

func run(ctx context.Context) error {
	b := &bench{table: &benchpage.Table{Columns: []string{"Fault", "Samples", "Min", "p50", "p90", "p99", "Max", "Goal"}}}
	bin := flag.String("bin", "bin", "directory with highwater-node")
	write := flag.Bool("write", false, "put the table into "+benchpage.Page)
	only := flag.String("only", "", "one part: leader, both, quorum, stop or reset")
	flag.IntVar(&b.kills, "kills", 20, "how often each is done")
	seed := flag.Uint64("seed", 0, "of the moments; 0 draws one")
	flag.Parse()
	switch {
	case b.kills < 1:
		return errors.New("-kills must be 1 or more")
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
	if b.dir, err = os.MkdirTemp("", "highwater-bench-failover-"); err != nil {
		return err
	}
	fmt.Printf("KILLS=%d SEED=%d\n", b.kills, *seed)
	began := time.Now()
	for _, part := range []struct {
		name string
		run  func(context.Context, *cluster) error
		made func(context.Context, *bench, string) (*cluster, error)
	}{
		{"leader", b.killLeaders, dedicated}, {"quorum", b.killQuorumLeaders, dedicated}, {"stop", b.stopLeaders, dedicated},
		{"both", b.killBoth, combined}, {"stop", b.stopBoth, combined}, {"reset", b.resetConnections, proxied},
	} {
		if *only != "" && *only != part.name {
			continue
		}
		if err := b.part(ctx, part.name, part.made, part.run); err != nil {
			return fmt.Errorf("%s: %w; the nodes' logs are in %s", part.name, err, b.dir)
		}
	}
	if len(b.table.Rows) == 0 {
		return errors.Join(fmt.Errorf("-only=%s: want leader, both, quorum, stop or reset", *only), os.RemoveAll(b.dir))
	}
	text := b.table.String()
	fmt.Printf("\n%s\n%d s\n", text, int(time.Since(began).Seconds()))
	if err := errors.Join(b.missed...); err != nil {
		return fmt.Errorf("%w; the nodes' logs are in %s", err, b.dir)
	}
	if *write {
		if err := benchpage.Write("bench-failover", benchpage.Measured()+text+"\n"); err != nil {
			return err
		}
	}
	return os.RemoveAll(b.dir)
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

// row adds what was measured; which of it is held against the goal is said by name.
func (b *bench) row(what string, times *times, of string, goal time.Duration) {
	got := times.median()
	if of == "max" {
		got = times.max()
	}
	b.add(what, times, fmt.Sprintf("%s below %s", of, ms(goal)))
	if got >= goal {
		b.missed = append(b.missed, fmt.Errorf("%s: the %s is %s, the goal is %s", what, of, ms(got), ms(goal)))
	}
}

func (b *bench) add(what string, times *times, goal string) {
	b.table.Add(what, fmt.Sprint(len(times.all)), ms(times.at(0)), ms(times.at(50)), ms(times.at(90)), ms(times.at(99)), ms(times.max()), goal)
}

func ms(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }

func say(format string, args ...any) {
	fmt.Printf("  "+format+"\n", args...)
}
