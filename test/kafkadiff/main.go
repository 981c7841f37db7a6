package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/program"
)

const (
	exitUsage = 2
	// page lists the accepted differences.
	page = "test/kafkadiff/testdata/differences.md"
)

type options struct {
	bin     string
	seed    uint64
	apis    apiSet
	verbose bool
	// only selects 1 pair of servers, unless it is the zero value.
	only variant
}

func main() {
	var o options
	flag.StringVar(&o.bin, "bin", "bin", "directory with highwater-node")
	flag.Uint64Var(&o.seed, "seed", 0, "seed of the generated requests; 0 picks one")
	flag.Var(&o.apis, "api", "comma-separated APIs to compare, such as Fetch,JoinGroup (default all)")
	flag.BoolVar(&o.verbose, "v", false, "also print the listed differences")
	flag.BoolVar(&o.only.secured, "secured", false, "compare only authentication and authorization")
	flag.BoolVar(&o.only.tiered, "tiered", false, "compare only tiered storage")
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "kafka-diff: unexpected argument %q; select APIs with -api\n", flag.Arg(0))
		os.Exit(exitUsage)
	}
	if o.only.secured && o.only.tiered {
		fmt.Fprintln(os.Stderr, "kafka-diff: -secured and -tiered exclude each other; pass one")
		os.Exit(exitUsage)
	}
	for o.seed == 0 {
		o.seed = uint64(rand.Uint32())
	}
	program.Main("kafka-diff", o.run)
}

func (o options) run(ctx context.Context) error {
	listed, err := readListed(page)
	if err != nil {
		return err
	}
	if err := kafkacluster.FetchOracle(ctx); err != nil {
		return err
	}
	fmt.Println("seed", o.seed)
	if err := program.InTempDir("kafka-diff", func(dir string) error { return diff(ctx, o, listed, dir) }); err != nil {
		return fmt.Errorf("%w\nrepeat with -seed=%d", err, o.seed)
	}
	return nil
}

func diff(ctx context.Context, o options, listed []listing, dir string) error {
	var runs []*scenarioRun
	var servers pair
	for i, v := range []variant{{}, {secured: true}, {tiered: true}} {
		if o.only != (variant{}) && o.only != v {
			continue
		}
		selected := slices.DeleteFunc(scenarios(), func(s scenario) bool { return s.secured != v.secured || s.tiered != v.tiered })
		if o.only != v && !slices.ContainsFunc(selected, func(s scenario) bool {
			return s.generic || slices.ContainsFunc(s.keys, o.apis.selects)
		}) {
			continue
		}
		var err error
		if servers, err = startServers(ctx, o.bin, filepath.Join(dir, fmt.Sprint("pair-", i+1)), v); err != nil {
			return err
		}
		planned := plan(selected, servers.highwater.versions, o.apis)
		err = execute(ctx, servers, planned, o.seed)
		servers.stop()
		if err != nil {
			return err
		}
		runs = append(runs, planned...)
	}
	if o.only.tiered && len(o.apis) == 0 {
		for _, s := range tieringScenarios {
			o.apis = append(o.apis, s.keys...)
		}
	}
	if o.only.secured && len(o.apis) == 0 {
		o.apis = slices.DeleteFunc(servers.highwater.versions.keys(), func(key kmsg.Key) bool { return key == kmsg.ApiVersions })
	}
	if err := writeTranscripts(filepath.Join(dir, "transcripts.txt"), runs); err != nil {
		return err
	}
	r := newReport(runs, listed, servers.highwater.versions, servers.kafka.versions, o.apis)
	r.print(os.Stdout, o.verbose)
	return r.err()
}
