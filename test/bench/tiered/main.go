// Command benchtiered measures tiered storage on SeaweedFS, or the restore of a topic from a directory, and fails if a
// figure is outside its bound. docs/benchmarks.md describes the rows.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storeserver"
	"github.com/highwater-io/highwater/internal/testkit/benchpage"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	megabyte = 1e6
	gigabyte = 1e9
	rounds   = 5
)

func main() { program.Main("bench-tiered", run) }

type bench struct {
	bin, baseline, dir string
	table              *benchpage.Table
	failures           benchpage.Failures
}

func run(ctx context.Context) error {
	b := &bench{table: &benchpage.Table{Columns: []string{"Measure", "Result", "Compared with"}}}
	flag.StringVar(&b.bin, "bin", "bin", "absolute path of the directory with highwater-node")
	flag.StringVar(&b.baseline, "baseline", "", "absolute path of the directory with the highwater-node of a release without tiered storage")
	history := flag.Int64("history", 10, "GB in the larger topic")
	part := flag.String("part", "storage", "what to measure: storage or restore")
	small := flag.Int64("restore-small", 1000, "MB in the smaller restored topic")
	large := flag.Int64("restore-large", 10_000, "MB in the larger restored topic")
	write := flag.Bool("write", false, "put the table into "+benchpage.Page)
	flag.Parse()
	target, measure := "bench-tiered", func() error { return errors.Join(b.idleMemory(ctx), b.withBucket(ctx, *history)) }
	switch {
	case *part == "restore" && (*small < 10 || *large <= *small):
		return errors.New("-restore-small must be at least 10, and -restore-large above it")
	case *part == "restore":
		target, measure = "bench-restore", func() error { return b.restoreTopics(ctx, *small*megabyte, *large*megabyte) }
	case *part != "storage":
		return errors.New("-part must be storage or restore")
	case b.baseline == "" || *history < 2:
		return errors.New("-baseline is required, and -history must be at least 2")
	}
	if err := benchpage.InTempDir(ctx, target, func(dir string) error {
		b.dir = dir
		return measure()
	}); err != nil {
		return err
	}
	return benchpage.Report(target, *write, b.table.String(), b.failures)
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
