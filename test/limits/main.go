// Command limits sends oversized and stalling requests to a real node that is limited to 512 MiB, while a second
// tenant produces, consumes, commits and lists groups. It prints the node's peak RSS and that tenant's worst latency for
// each input, and fails if the node stops, exceeds the limit, leaks a reservation or stops serving the tenant.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/program"
)

const (
	limitBytes = 512 << 20
	// scenarioTimeout ends a scenario that hangs.
	scenarioTimeout = 5 * time.Minute
)

func main() {
	bin := flag.String("bin", "bin", "directory with highwater-node")
	only := flag.String("only", "", "run only the scenarios whose name contains this text; separate alternatives with |")
	scale := flag.Int("scale", 0, "run each scenario only at this multiple of its size (default: 1 and 10)")
	flag.Parse()
	scales := []int{1, 10}
	if *scale < 0 {
		fmt.Fprintln(os.Stderr, "limits: -scale must be positive")
		os.Exit(2)
	} else if *scale > 0 {
		scales = []int{*scale}
	}
	program.Main("limits", func(ctx context.Context) error { return run(ctx, *bin, *only, scales) })
}

func run(ctx context.Context, bin, only string, scales []int) (err error) {
	if runtime.GOOS != "linux" {
		return fmt.Errorf("%w: peak RSS is read from Linux's /proc", program.ErrNotRun)
	}
	if bin, err = filepath.Abs(bin); err != nil {
		return err
	}
	launcher, cleanUp := limitedLauncher()
	defer func() { err = errors.Join(err, cleanUp()) }()

	const row = "%-58s %5v %9v %15v %6v  %v\n"
	fmt.Printf(row, "input", "scale", "peak RSS", "worst latency", "took", "outcome")
	passed, failed, slow := 0, 0, 0
	for _, s := range scenarios() {
		selected := slices.ContainsFunc(strings.Split(only, "|"), func(text string) bool { return strings.Contains(s.name, text) })
		for _, scale := range scales {
			if !selected || ctx.Err() != nil {
				continue
			}
			began := time.Now()
			var m measurement
			err := program.InTempDir("limits", func(dir string) (err error) {
				m, err = measure(ctx, bin, dir, launcher, s, scale)
				return err
			})
			fmt.Printf(row, s.name, scale, fmt.Sprint(m.peakRSS>>20, " MiB"), m.worstLatency, time.Since(began).Round(time.Second), m.outcome)
			if m.worstLatency.took >= latencyGoal {
				fmt.Println("  SLOW: the goal is under", latencyGoal)
				slow++
			}
			if err != nil {
				fmt.Println("  FAILED:", err)
				failed++
			} else {
				passed++
			}
		}
	}
	fmt.Printf("%d passed, %d failed; %d missed the latency goal\n", passed, failed, slow)
	switch {
	case failed > 0:
		return errors.New("some scenarios failed")
	case passed == 0:
		return fmt.Errorf("no scenario matches %q", only)
	}
	return ctx.Err()
}

type measurement struct {
	peakRSS      int64
	worstLatency latency
	outcome      string
}

// measure runs one scenario against a new node.
func measure(ctx context.Context, bin, dir string, launcher []string, s scenario, scale int) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, scenarioTimeout)
	defer cancel()
	cluster, err := startTarget(bin, dir, launcher, layouts[s.name])
	if err != nil {
		return m, err
	}
	defer cluster.Crash()
	node := cluster.broker
	if err := prepare(ctx, node); err != nil {
		return m, err
	}
	transactions := layouts[s.name].transactions
	if transactions {
		if err := prepareTransactions(ctx, node.External); err != nil {
			return m, err
		}
	}
	queues := layouts[s.name].queues
	if queues {
		if err := prepareQueues(ctx, node.External); err != nil {
			return m, err
		}
	}
	tenant, err := startTenant(ctx, cluster.tenantAddress)
	if err != nil {
		return m, err
	}
	if transactions {
		tenant.repeat(ctx, "txn", 250*time.Millisecond, func(ctx context.Context, i int) error { return commitUnderNewID(ctx, cluster.tenantAddress, i) })
	}
	if queues {
		tenant.repeat(ctx, "queue", 500*time.Millisecond, func(ctx context.Context, _ int) error {
			return consumeAsNewMember(ctx, cluster.tenantAddress)
		})
	}
	l := newLoad(node.External)
	loadErr := s.run(ctx, l, scale)
	var clientErr, rssErr error
	m.worstLatency, clientErr = tenant.stop()
	m.peakRSS, rssErr = peakRSS(node)
	m.outcome = l.String()
	if err := errors.Join(loadErr, clientErr, rssErr, l.expect(s.want)); err != nil {
		return m, err
	}
	return m, awaitReleased(ctx, node)
}
