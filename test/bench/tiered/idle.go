package tiered

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/nodes"
)

// idleTime lets a node finish its start.
const idleTime = 10 * time.Second

// idleMemory compares a node without a bucket with one of a release that lacks the feature.
func (b *bench) idleMemory(ctx context.Context) error {
	build := exec.CommandContext(ctx, "hack/baseline-node.sh")
	build.Env, build.Stderr = append(os.Environ(), "BASELINE=0.2.0"), os.Stderr
	baseline, err := build.Output()
	if err != nil {
		return fmt.Errorf("%w: building 0.2.0: %w", program.ErrNotRun, err)
	}
	var pids []int
	for i, bin := range []string{strings.TrimSpace(string(baseline)), b.bin} {
		c, err := nodes.Start(nodes.Options{Bin: bin, Dir: filepath.Join(b.dir, fmt.Sprint("idle-", i)), Voters: []int32{0}})
		if err != nil {
			return err
		}
		defer c.Stop()
		if _, err := c.AwaitQuorum(ctx, time.Minute); err != nil {
			return err
		}
		pids = append(pids, c.Voters[0].Pid())
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(idleTime):
	}
	resetErr := benchmark.ResetPeakRSS(pids)
	before, beforeErr := benchmark.PeakRSS(pids[:1])
	after, afterErr := benchmark.PeakRSS(pids[1:])
	b.add("Idle RSS without a bucket", fmt.Sprintf("%.1f MB", float64(after)/1e6),
		fmt.Sprintf("%.1f MB in 0.2.0", float64(before)/1e6))
	b.failures.Check(after-before <= 10e6, "idle RSS has grown by more than 10 MB")
	return errors.Join(resetErr, beforeErr, afterErr)
}
