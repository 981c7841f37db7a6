// Package quorum measures the metadata quorum with 100,000 partitions, in memory and between processes, and
// compares its commit latency and throughput with etcd's. It exits with 1 if a bound is missed. With -write, it also
// updates docs/benchmarks.md.
//
// In memory. OnePartitionsChange applies one ISR change to a metadata image. Snapshot writes and loads an image, and
// compares 2 unrelated images as after an install. Replay loads the initial log.
// Tests bound the allocations: with 100 times the partitions, a change may take 6 more and a
// controller decision 10 more, each with twice the bytes. Writing a snapshot allocates nothing per partition, and
// loading allocates only the image and one record.
//
// Between processes. 3 voters hold partitions assigned to brokers that only send heartbeats. The voters write snapshots
// continuously while 8 clients commit, then the leader is killed, and finally a new node installs a snapshot while 1
// client commits. Snapshots must not cause an election. The installed file must equal the leader's, and the install may
// use extra memory of at most 8 times its size. Times come from the files and the clients, and memory from the kernel.
// A start ends when the quorum serves.
//
// Compared with etcd. 3 voters and 3 etcd members with default settings take turns on the same disk. Each client has
// its own connection and one request in flight: an IncrementalAlterConfigs of 4 configs (about 300 bytes), or a put of
// 256 bytes with etcd's Go client. Both systems fsync on a majority before responding. CPU time per commit is the
// figure least sensitive to other load.
package quorum

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/program"
)

// bench is one run.
type bench struct {
	bin, etcd, etcdload, dir string
	clients                  []int
	rounds                   int
	round                    time.Duration

	text     strings.Builder // the tables
	failures benchmark.Failures
}

// Run runs the benchmark with the flags in args.
func Run(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("bench quorum", flag.ContinueOnError)
	b := &bench{clients: []int{1, 8, 64, 128}}
	write := flags.Bool("write", false, "put the tables into "+benchmark.Page)
	bin := flags.String("bin", "bin", "directory with highwater and highwater-node")
	flags.IntVar(&b.rounds, "rounds", 3, "how often the two systems take turns")
	flags.DurationVar(&b.round, "round", 3*time.Second, "how long each load runs")
	only := flags.String("only", "", "one part: memory, processes or peers")
	if err := flags.Parse(args); err != nil {
		return err
	}
	var err error
	if b.bin, err = filepath.Abs(*bin); err != nil {
		return err
	}
	parts := []struct {
		name string
		run  func(context.Context) error
	}{{"memory", b.inMemory}, {"processes", b.betweenProcesses}, {"peers", b.comparePeers}}
	switch {
	case b.rounds < 1:
		return errors.New("-rounds must be 1 or more")
	case !slices.Contains([]string{"", "memory", "processes", "peers"}, *only):
		return fmt.Errorf("-only=%s: want memory, processes or peers", *only)
	case *only != "" && *write:
		return errors.New("-only measures a part, -write needs all of them")
	}
	return benchmark.InTempDir(ctx, "bench-quorum", func(dir string) error {
		b.dir = dir
		if err := b.prepare(ctx, *only); err != nil {
			return err
		}
		for _, part := range parts {
			if *only != "" && *only != part.name {
				continue
			}
			if err := part.run(ctx); err != nil {
				return fmt.Errorf("%s: %w", part.name, err)
			}
		}
		return benchmark.Report("bench-quorum", *write, b.text.String(), b.failures)
	})
}

// prepare finds or builds what the run needs besides highwater-node.
func (b *bench) prepare(ctx context.Context, only string) error {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		return fmt.Errorf("%w: memory and CPU time come from Linux's /proc: %w", program.ErrNotRun, err)
	}
	if only != "" && only != "peers" {
		return nil
	}
	find := exec.CommandContext(ctx, filepath.Join(b.bin, "highwater"), "dev", "assets")
	find.Stderr = os.Stderr
	found, err := find.Output()
	if err != nil {
		return fmt.Errorf("%w: etcd is neither there nor can it be fetched or built: %w", program.ErrNotRun, err)
	}
	b.etcd, b.etcdload = filepath.Join(strings.TrimSpace(string(found)), "etcd"), filepath.Join(b.dir, "etcdload")
	program.Logf("building hack/etcdload, which has etcd's client")
	build := exec.CommandContext(ctx, "go", "build", "-C", "hack/etcdload", "-o", b.etcdload, ".")
	build.Stdout, build.Stderr = os.Stderr, os.Stderr
	if err := build.Run(); err != nil {
		return fmt.Errorf("%w: hack/etcdload can't be built: %w", program.ErrNotRun, err)
	}
	return nil
}
