// Package zones measures and prices the traffic between 3 zones, of Apache Kafka and of Highwater with and without the relay. It
// then lets the store fail. test/bench/README.md has the method.
package zones

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storeserver"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/internal/testkit/storeproxy"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/test/bench/kafka"
	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

type bench struct {
	node, dir     string
	rate          int // in bytes per second
	duration      time.Duration
	kafka, faults bool
	store         *storeproxy.Proxy
	results       results
}

// Run runs the benchmark with the flags in args.
func Run(ctx context.Context, args []string) error {
	var b bench
	flags := flag.NewFlagSet("bench zones", flag.ContinueOnError)
	flags.StringVar(&b.node, "node", "bin/highwater-node", "Highwater's executable")
	megabytes := flags.Int("rate", 20, "MB per second that the producers write, 1 to 200")
	flags.DurationVar(&b.duration, "for", 30*time.Second, "length of each measurement")
	flags.BoolVar(&b.kafka, "kafka", true, "measure Apache Kafka too")
	flags.BoolVar(&b.faults, "faults", true, "let the store fail")
	write := flags.Bool("write", false, "put the tables into "+benchmark.Page)
	err := flags.Parse(args)
	if err != nil {
		return err
	}
	if b.rate = *megabytes * 1e6; *megabytes < 1 || *megabytes > 200 || b.duration < time.Second {
		return errors.New("-rate must be 1 to 200, and -for at least 1s")
	}
	if b.node, err = filepath.Abs(b.node); err != nil {
		return err
	}
	if _, err := os.Stat(b.node); err != nil {
		return fmt.Errorf("%w; run make build, or set -node", err)
	}
	err = benchmark.InTempDir(ctx, "bench-zones", func(dir string) error {
		b.dir = dir
		if err := b.measureHighwater(ctx); err != nil || !b.kafka {
			return err
		}
		return b.measureKafka(ctx)
	})
	if err != nil {
		return err
	}
	return benchmark.Report("bench-zones", *write, b.results.tables(), b.results.failures())
}

func (b *bench) measureHighwater(ctx context.Context) error {
	server, err := storeserver.Start(ctx, storeserver.SeaweedFS, filepath.Join(b.dir, "store"))
	if errors.Is(err, storeserver.ErrNotRun) {
		return fmt.Errorf("%w: SeaweedFS is unavailable (%w)", program.ErrNotRun, err)
	} else if err != nil {
		return err
	}
	defer server.Stop()
	// A cloud's store takes no CPU time from the brokers.
	if err := syscall.Setpriority(syscall.PRIO_PGRP, server.Process.Pid(), 19); err != nil {
		return err
	}
	if b.store, err = storeproxy.Start(server.Config.Endpoint, relay.Prefix, 1); err != nil {
		return err
	}
	defer b.store.Close()
	b.store.Set(storeproxy.S3)
	bucket := nodeapi.Bucket(server.Config)
	bucket.Endpoint = b.store.Endpoint()
	return b.onCluster(ctx, cluster.Options{System: report.Highwater, Bucket: &bucket}, func(c *cluster.Cluster) (err error) {
		if b.results.direct, err = b.measure(ctx, c, false); err != nil {
			return err
		}
		if b.results.relayed, err = b.measure(ctx, c, true); err != nil {
			return err
		}
		if b.results.otherTopic, err = b.compareOtherTopic(ctx, c); err != nil || !b.faults {
			return err
		}
		b.results.faults, err = b.failStore(ctx, c)
		return err
	})
}

func (b *bench) measureKafka(ctx context.Context) (err error) {
	if b.results.peer, err = kafka.Fetch(ctx); err != nil {
		return err
	}
	return b.onCluster(ctx, cluster.Options{System: report.Kafka}, func(c *cluster.Cluster) (err error) {
		b.results.kafka, err = b.measure(ctx, c, false)
		return err
	})
}

func (b *bench) onCluster(ctx context.Context, options cluster.Options, work func(*cluster.Cluster) error) error {
	fmt.Printf("Starting %s\n", options.System)
	options.Dir, options.Node, options.Proxied, options.Zoned = filepath.Join(b.dir, string(options.System)), b.node, true, true
	c, err := cluster.New(ctx, options)
	if err != nil {
		return err
	}
	defer c.Stop()
	if err := c.Start(ctx); err != nil {
		return err
	}
	if err := c.Prepare(ctx); err != nil {
		return err
	}
	return work(c)
}
