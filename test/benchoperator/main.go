// Command benchoperator measures how the operator keeps status current with thousands of Partitions, on a local cluster
// with a real API server and real nodes. It exits with 1 if a goal is missed. With -write, it also updates
// docs/benchmarks.md. docs/benchmark-design.md describes the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/internal/testkit/benchpage"
)

const (
	minPartitions = 1000
	maxPartitions = 20000
	exitNotRun    = 3
)

func main() {
	if runtime.GOOS != "linux" {
		fmt.Println("NOT RUN: the benchmark reads memory and CPU usage from Linux's /proc")
		os.Exit(exitNotRun)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "benchoperator:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	partitions := flag.String("partitions", "1000,10000", "comma-separated numbers of Partitions; each gets a new cluster")
	bin := flag.String("bin", "bin", "directory with highwater-node and highwater-operator")
	write := flag.Bool("write", false, "put the table into "+benchpage.Page)
	flag.Parse()
	sizes, err := parseSizes(*partitions)
	if err != nil {
		return err
	}
	ctrllog.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())

	var all []results
	for _, size := range sizes {
		r, err := measure(ctx, *bin, size)
		if err != nil {
			return fmt.Errorf("%d Partitions: %w", size, err)
		}
		all = append(all, r)
	}
	table, missed := tabulate(all)
	text := benchpage.Measured() + table.String()
	fmt.Print("\n", text)
	if *write {
		if err := benchpage.Write("bench-operator", text); err != nil {
			return err
		}
	}
	if len(missed) > 0 {
		return errors.New("missed goals:\n  " + strings.Join(missed, "\n  "))
	}
	return nil
}

func parseSizes(text string) (sizes []int, _ error) {
	for field := range strings.SplitSeq(text, ",") {
		size, err := strconv.Atoi(strings.TrimSpace(field))
		if err != nil || size < minPartitions || size > maxPartitions || size%minPartitions != 0 {
			return nil, fmt.Errorf("-partitions: %q is invalid; use multiples of %d up to %d", field, minPartitions, maxPartitions)
		}
		sizes = append(sizes, size)
	}
	return sizes, nil
}
