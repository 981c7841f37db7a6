// Package tiered measures tiered storage on SeaweedFS, or the restore of a topic from a directory, and fails if a
// figure is outside its bound. test/bench/README.md describes the rows.
package tiered

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storeserver"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	megabyte = 1e6
	gigabyte = 1e9
	rounds   = 5
)

type bench struct {
	target, bin, dir string
	write            bool
	table            *benchmark.Table
	failures         benchmark.Failures
}

// Run measures tiered storage, with the flags in args.
func Run(ctx context.Context, args []string) error {
	b, flags := newBench("tiered")
	history := flags.Int64("history", 10, "GB in the larger topic")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *history < 2 {
		return errors.New("-history must be at least 2")
	}
	return b.measure(ctx, func() error { return errors.Join(b.idleMemory(ctx), b.withBucket(ctx, *history)) })
}

// RunRestore measures the restore of a topic, with the flags in args.
func RunRestore(ctx context.Context, args []string) error {
	b, flags := newBench("restore")
	small := flags.Int64("restore-small", 1000, "MB in the smaller restored topic")
	large := flags.Int64("restore-large", 10_000, "MB in the larger restored topic")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *small < 10 || *large <= *small {
		return errors.New("-restore-small must be at least 10, and -restore-large above it")
	}
	return b.measure(ctx, func() error { return b.restoreTopics(ctx, *small*megabyte, *large*megabyte) })
}

func newBench(name string) (*bench, *flag.FlagSet) {
	b := &bench{target: "bench-" + name, table: &benchmark.Table{Columns: []string{"Measure", "Result", "Compared with"}}}
	flags := flag.NewFlagSet("bench "+name, flag.ContinueOnError)
	flags.StringVar(&b.bin, "bin", "bin", "directory with highwater-node")
	flags.BoolVar(&b.write, "write", false, "put the table into "+benchmark.Page)
	return b, flags
}

// measure calls run with a temporary directory, and reports the table.
func (b *bench) measure(ctx context.Context, run func() error) (err error) {
	if b.bin, err = filepath.Abs(b.bin); err != nil {
		return err
	}
	if err := benchmark.InTempDir(ctx, b.target, func(dir string) error {
		b.dir = dir
		return run()
	}); err != nil {
		return err
	}
	return benchmark.Report(b.target, b.write, b.table.String(), b.failures)
}

func (b *bench) withBucket(ctx context.Context, history int64) error {
	server, err := storeserver.Start(ctx, storeserver.SeaweedFS, filepath.Join(b.dir, "store"))
	if errors.Is(err, storeserver.ErrNotRun) {
		return fmt.Errorf("%w: SeaweedFS is unavailable (%w)", program.ErrNotRun, err)
	} else if err != nil {
		return err
	}
	defer server.Stop()
	c, err := startCluster(ctx, b.bin, filepath.Join(b.dir, "cluster"), nodeapi.Tiering{Bucket: nodeapi.Bucket(server.Config)}, 0, 1)
	if err != nil {
		return err
	}
	defer c.close()
	small, err := c.fill(ctx, "small", gigabyte, segmentBytes)
	if err != nil {
		return err
	}
	var large topic
	if err := b.countRequests(ctx, c, "Requests per GB uploaded", func() (int64, error) {
		large, err = c.fill(ctx, "large", history*gigabyte, segmentBytes)
		return large.bytes, err
	}); err != nil {
		return err
	}
	return errors.Join(b.remoteRead(ctx, c, small), b.manyReaders(ctx, c, large), b.newReplica(ctx, c, small, large))
}

func (b *bench) add(measure, result, comparedWith string) {
	fmt.Printf("%s: %s\n", measure, result)
	b.table.Add(measure, result, comparedWith)
}
