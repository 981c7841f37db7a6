// Command bench runs one benchmark of docs/benchmarks.md; with -write, it also updates that page. A benchmark fails on a
// wrong result or a regression. Run it from the root of the repository, or as make bench-NAME.
package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/bench/failover"
	"github.com/highwater-io/highwater/test/bench/features"
	"github.com/highwater-io/highwater/test/bench/kafka"
	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/load"
	"github.com/highwater-io/highwater/test/bench/kafka/storm"
	"github.com/highwater-io/highwater/test/bench/operator"
	"github.com/highwater-io/highwater/test/bench/plugin"
	"github.com/highwater-io/highwater/test/bench/quorum"
	"github.com/highwater-io/highwater/test/bench/tiered"
	"github.com/highwater-io/highwater/test/bench/zones"
)

type command func(ctx context.Context, args []string) error

var benchmarks = map[string]command{
	"failover": failover.Run,
	"features": features.Run,
	"kafka":    kafka.Run,
	"log":      runLog,
	"operator": operator.Run,
	"plugin":   plugin.Run,
	"quorum":   quorum.Run,
	"restore":  tiered.RunRestore,
	"tiered":   tiered.Run,
	"zones":    zones.Run,
}

// children are the processes that benchmarks start by running this program again.
var children = map[string]command{
	cluster.FloorCommand:     kafka.RunFloorNode,
	operator.SimulateCommand: operator.SimulateBroker,
	quorum.LoadCommand:       quorum.Load,
	storm.Program.Command:    storm.Program.Main,
	load.ColdReader.Command:  load.ColdReader.Main,
}

func main() {
	var name string
	if len(os.Args) > 1 {
		name = os.Args[1]
	}
	switch {
	case benchmarks[name] != nil:
		program.Main("bench-"+name, func(ctx context.Context) error { return benchmarks[name](ctx, os.Args[2:]) })
	case children[name] != nil:
		// The parent reads the output, so success prints nothing more.
		if err := program.Run(func(ctx context.Context) error { return children[name](ctx, os.Args[2:]) }); err != nil {
			program.Exit(name, err)
		}
	default:
		names := strings.Join(slices.Sorted(maps.Keys(benchmarks)), ", ")
		program.Exit("bench", fmt.Errorf("unknown benchmark %q; choose from %s", name, names))
	}
}
