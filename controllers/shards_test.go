package controllers_test

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/highwater-io/highwater/internal/testkit/checkout"
)

// The specs mostly wait for the operator's timers, and Ginkgo runs only one at a time in a process. The test binary
// therefore starts itself once for each shard of the specs. Unlike the ginkgo command, this works under go test, with
// its flags and its result cache.
//
// Each shard has its own API server. On a shared one, each operator would have to decode and discard the objects of
// all the others, because a watch cannot select a changing set of namespaces.
var (
	shards = flag.Int("shards", 4, "number of processes that run the specs; a focused run uses 1")
	shard  = flag.Int("shard", -1, "run only this shard, counted from 0, in this process")
)

// runShards runs each shard in a child process, as a subtest.
func runShards(t *testing.T) {
	readInputs(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	// The log of opened files, which go test uses for its cache, has room for only one writer.
	args := slices.DeleteFunc(slices.Clone(os.Args[1:]), func(arg string) bool { return strings.HasPrefix(arg, "-test.testlogfile") })
	var running sync.WaitGroup // t.Parallel would run only as many as there are CPUs.
	for index := range *shards {
		running.Go(func() {
			t.Run(fmt.Sprint("shard", index), func(t *testing.T) {
				own := []string{"-test.run=^TestControllers$", "-test.count=1", "-ginkgo.silence-skips", fmt.Sprint("-shard=", index)}
				output, err := exec.Command(self, slices.Concat(args, own)...).CombinedOutput()
				t.Logf("%s", output)
				if err != nil {
					t.Errorf("%v; repeat with: go test ./controllers -shards=%d -shard=%d -ginkgo.label-filter=%q",
						err, *shards, index, GinkgoLabelFilter())
				}
			})
		})
	}
	running.Wait()
}

// readInputs makes the cached result depend on the files that only the child processes read. Go's test cache records
// the name, size and modification time of each entry of a directory that the test reads.
func readInputs(t *testing.T) {
	for _, dir := range []string{filepath.Join(checkout.Root(), "config"), "testdata"} {
		if err := filepath.WalkDir(dir, func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			t.Fatal(err)
		}
	}
	os.Getenv("KUBEBUILDER_ASSETS") // It also records the variables.
}

// focusOnShard returns the patterns that select this process's specs. Every shard sorts the same list, whatever its
// seed, so each spec belongs to one of them.
func focusOnShard(t *testing.T, config types.SuiteConfig) []string {
	var patterns, own []string
	for _, spec := range PreviewSpecs(suiteName, config).SpecReports.WithLeafNodeType(types.NodeTypeIt) {
		if len(spec.ContainerHierarchyTexts) == 0 {
			t.Fatalf("%s: Ginkgo drops a top-level It after a preview, so no shard would run it; put it in a Describe", spec.LeafNodeLocation)
		}
		if spec.State != types.SpecStateSkipped { // by a label filter
			patterns = append(patterns, "^"+regexp.QuoteMeta(suiteName+" "+spec.FullText())+"$")
		}
	}
	slices.Sort(patterns)
	for i := *shard; i < len(patterns); i += *shards {
		own = append(own, patterns[i])
	}
	if len(own) == 0 || *shard >= *shards {
		t.Fatalf("shard %d of %d has none of the %d specs", *shard, *shards, len(patterns))
	}
	return own
}
