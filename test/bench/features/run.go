// Package features times what users do through manifests, the plugin and pkg/highwatertest, on a small and a large input.
// Each time is compared with a peer, or with the work that the feature cannot avoid. The benchmark fails on a wrong
// result, and if the operator needs more writes for an object than its bound allows.
package features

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
	"github.com/highwater-io/highwater/test/devcluster"
)

// patience bounds every wait.
const patience = 5 * time.Minute

// A size is the input of every part.
type size struct {
	// brokers and voters are those of a new cluster.
	brokers, voters int32
	// objects is the number of Topics, and of Users, that are applied together.
	objects int
	// partitions and megabytes describe the topic that is backed up and restored.
	partitions, megabytes int32
	// testTopics is the number of Topics that a test creates one after the other.
	testTopics int
}

var (
	small = size{brokers: 1, voters: 1, objects: 10, partitions: 3, megabytes: 1, testTopics: 1}
	large = size{brokers: 9, voters: 3, objects: 1000, partitions: 200, megabytes: 100, testTopics: 10}
)

// A part measures its features at each size, from small to large.
type part struct {
	name    string
	measure func(*run, context.Context) error
}

var parts = []part{
	{"cluster", (*run).newClusters},
	{"objects", (*run).manyObjects},
	{"backup", (*run).backups},
	{"highwatertest", (*run).testClusters},
}

type run struct {
	bin      string
	sizes    []size
	results  results
	failures benchmark.Failures
}

// Run runs the benchmark with the flags in args.
func Run(ctx context.Context, args []string) (err error) {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	flags := flag.NewFlagSet("bench features", flag.ContinueOnError)
	bin := flags.String("bin", "bin", "directory with the binaries")
	only := flags.String("only", "", "comma-separated parts to run, of "+strings.Join(names, ", "))
	objects := flags.Int("objects", large.objects, "number of Topics, and of Users, in the large input")
	quick := flags.Bool("quick", false, "omit the large input")
	write := flags.Bool("write", false, "put the table into "+benchmark.Page)
	if err := flags.Parse(args); err != nil {
		return err
	}
	selected := names
	if *only != "" {
		selected = strings.Split(*only, ",")
	}
	switch {
	case slices.ContainsFunc(selected, func(name string) bool { return !slices.Contains(names, name) }):
		return fmt.Errorf("-only=%s names an unknown part; use %s", *only, strings.Join(names, ", "))
	case *objects < 1:
		return errors.New("-objects must be at least 1")
	case *write && (*only != "" || *quick):
		return errors.New("-write replaces the whole table; omit -only and -quick")
	}
	r := &run{sizes: []size{small, large}}
	r.sizes[1].objects = *objects
	if *quick {
		r.sizes = r.sizes[:1]
	}
	if r.bin, err = filepath.Abs(*bin); err != nil {
		return err
	}
	for _, p := range parts {
		if !slices.Contains(selected, p.name) {
			continue
		}
		if err := p.measure(r, ctx); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return benchmark.Report("bench-features", *write, r.results.table().String(), r.failures)
}

// withCluster calls use with a new local cluster, whose operator is running.
func (r *run) withCluster(ctx context.Context, use func(*cluster) error) error {
	return benchmark.InTempDir(ctx, "bench-features", func(dir string) error {
		local, err := devcluster.Start(ctx, devcluster.Options{Bin: r.bin, Dir: filepath.Join(dir, "cluster"), DirectPeers: true, Out: os.Stdout})
		if err != nil {
			return err
		}
		defer local.Stop()
		return use(&cluster{Cluster: local, scratch: dir})
	})
}

// timed returns how long the steps take, one after the other.
func timed(steps ...func() error) (time.Duration, error) {
	began := time.Now()
	for _, step := range steps {
		if err := step(); err != nil {
			return 0, err
		}
	}
	return time.Since(began), nil
}
