package node

import (
	"flag"
	"testing"

	"github.com/highwater-io/highwater/internal/node/nodetest"
)

// parallelClusters replaces the default of -parallel, which is the number of CPUs: these tests mostly wait for
// heartbeats and timeouts. Those that need much CPU do not call t.Parallel.
const parallelClusters = "3"

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", parallelClusters); err != nil {
		panic(err)
	}
	nodetest.Main(m)
}
