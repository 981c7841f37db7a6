package nodetest

import (
	"cmp"
	"context"
	"flag"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Eventually polls a condition and fails the test if it does not become true.
func Eventually(t testing.TB, what string, check func() bool) {
	t.Helper()
	wait.Poll{Within: 30 * time.Second, Every: 5 * time.Millisecond}.Must(t, what, wait.True(check))
}

// Facts returns the current content of a stream without waiting.
func Facts(stream interface {
	After(context.Context, int64) nodeapi.FactPage
}) nodeapi.FactPage {
	done, cancel := context.WithCancel(context.Background())
	cancel()
	return stream.After(done, 0)
}

// Main runs a package's tests with fixed seeds and released buffers poisoned, and fails if they leak a goroutine.
func Main(m *testing.M) {
	if seed := flag.Lookup("rapid.seed"); seed != nil && os.Getenv("RAPID_SEED") == "" {
		_ = seed.Value.Set("1") // the command line is parsed later and overrides it
	}
	buffer.Poison()
	// The goroutines of an idle HTTP connection would outlive the test.
	http.DefaultTransport.(*http.Transport).DisableKeepAlives = true
	goleak.VerifyTestMain(m)
}

// Within fails the test when done is not closed in time.
func Within(t *testing.T, what string, done <-chan struct{}) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(wait.Scaled(20 * time.Second)):
		t.Fatalf("%s: still waiting", what)
	}
}

// Rand returns a generator with the seed of the property tests: 1, unless RAPID_SEED sets another.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("RAPID_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("RAPID_SEED: %v", err)
	}
	return rand.New(rand.NewPCG(seed, 1))
}
