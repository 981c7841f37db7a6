// Command benchtiered measures tiered storage on SeaweedFS, and fails if a goal is missed. docs/benchmarks.md describes the rows.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/highwater-io/highwater/internal/testkit/benchpage"
	"github.com/highwater-io/highwater/internal/tier/objstore/storeserver"
)

const (
	gigabyte = 1e9
	rounds   = 5
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if errors.Is(err, storeserver.ErrNotRun) {
		fmt.Println(err)
		os.Exit(3)
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "bench-tiered:", err)
		os.Exit(1)
	}
}

type bench struct {
	bin, baseline, dir string
	table              *benchpage.Table
	missed             int
}

func run(ctx context.Context) (err error) {
	b := &bench{table: &benchpage.Table{Columns: []string{"Measure", "Result", "Compared with", "Goal"}}}
	flag.StringVar(&b.bin, "bin", "bin", "absolute path of the directory with highwater-node")
	flag.StringVar(&b.baseline, "baseline", "", "absolute path of the directory with the highwater-node of a release without tiered storage")
	history := flag.Int64("history", 10, "GB in the larger topic")
	write := flag.Bool("write", false, "put the table into "+benchpage.Page)
	if flag.Parse(); b.baseline == "" || *history < 2 {
		return errors.New("-baseline is required, and -history must be at least 2")
	}
	if b.dir, err = os.MkdirTemp("", "highwater-bench-tiered-"); err != nil {
		return err
	}
	if err := errors.Join(b.idleMemory(ctx), b.withBucket(ctx, *history)); err != nil {
		return fmt.Errorf("%w; the logs are in %s", err, b.dir)
	}
	fmt.Printf("\n%s", b.table)
	if *write {
		err = benchpage.Write("bench-tiered", benchpage.Measured()+b.table.String())
	}
	if b.missed > 0 {
		err = errors.Join(err, fmt.Errorf("%d goals were missed", b.missed))
	}
	return errors.Join(err, os.RemoveAll(b.dir))
}

func (b *bench) withBucket(ctx context.Context, history int64) error {
	server, err := storeserver.Start(ctx, storeserver.SeaweedFS, filepath.Join(b.dir, "store"))
	if err != nil {
		return err
	}
	defer server.Stop()
	c, err := startCluster(ctx, b.bin, filepath.Join(b.dir, "cluster"), server.Config)
	if err != nil {
		return err
	}
	defer c.close()
	small, err := c.fill(ctx, "small", 1)
	if err != nil {
		return err
	}
	var large topic
	if err := b.countRequests(ctx, c, "Requests per GB uploaded", func() (int64, error) {
		large, err = c.fill(ctx, "large", history)
		return large.bytes, err
	}); err != nil {
		return err
	}
	return errors.Join(b.remoteRead(ctx, c, small), b.manyReaders(ctx, c, large), b.newReplica(ctx, c, small, large))
}

func (b *bench) add(measure, result, comparedWith, goal string, met bool) {
	if !met {
		b.missed++
		goal += " **missed**"
	}
	fmt.Printf("%s: %s\n", measure, result)
	b.table.Add(measure, result, comparedWith, goal)
}

func median(samples []float64) float64 { return slices.Sorted(slices.Values(samples))[len(samples)/2] }
