package operations

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/wait"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	killsPerOperation = 2
	maxKillDelay      = 100 * time.Millisecond
	clockFormat       = "15:04:05.000"
)

// operation describes a change to the cluster.
type operation struct {
	name string
	// changes is a lower bound for the number of times that it changes the ReplicaSet or a pod. The operator is killed
	// after randomly chosen ones, or never if it is 0.
	changes int
	// outage exempts it from the min ISR check.
	outage bool
}

func logf(format string, args ...any) {
	fw.Logf("%s %s", time.Now().UTC().Format(clockFormat), fmt.Sprintf(format, args...))
}

// perform runs an operation while killing the operator, and waits until the cluster has settled. It asserts that no
// record failed or was lost and that no partition fell below min ISR.
func (f *fixture) perform(ctx context.Context, op operation, run func()) (*history, workload.MonitorReport) {
	f.report(ctx, workload.Reset)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h := f.recordHistory(ctx)
	points, killed := f.killPoints(op), make(chan error, 1)
	go func() { killed <- f.killOperatorAt(ctx, points, h.changed) }()

	start := time.Now()
	run()
	f.awaitSettled(ctx)
	took := time.Since(start)
	Eventually(ctx, killed).Should(Receive(Succeed()), "the operator should have been killed at %v", points)
	Expect(h.close()).To(Succeed())

	f.awaitAcks(ctx)
	report := f.awaitMetadata(ctx)
	f.report(ctx, workload.Verify)
	f.results = append(f.results, fmt.Sprintf("%8.1f s  %8d ms  %17d  %s", took.Seconds(), report.Gap.Length.Milliseconds(), report.Changes, op.name))
	logf("%s took %v and %d object changes; the longest gap was %v on %s at %s", op.name, took.Round(time.Millisecond), h.changes,
		report.Gap.Length.Round(time.Millisecond), report.Gap.Partition, report.Gap.Start.UTC().Format(clockFormat))
	if !op.outage {
		Expect(report.BelowMinISR).To(BeEmpty())
	}
	return h, report
}

// awaitMetadata waits until the monitor has checked all metadata that the status reflects, and every ISR is full.
func (f *fixture) awaitMetadata(ctx context.Context) (report workload.MonitorReport) {
	offset := f.ReplicaSet(ctx).Status.AsOf.Offset
	Eventually(ctx, func(g Gomega) {
		report = f.report(ctx, workload.Status)
		g.Expect(report.Offset).To(BeNumerically(">=", offset))
		g.Expect(report.Partitions).To(And(HaveLen(allPartitions), HaveEach(And(
			HaveField("Replicas", HaveLen(workload.ReplicationFactor)), HaveField("ISR", HaveLen(workload.ReplicationFactor))))))
	}).Should(Succeed())
	return report
}

// killPoint is a delay after the n-th change of an operation.
type killPoint struct {
	change int
	delay  time.Duration
}

func (f *fixture) killPoints(op operation) (points []killPoint) {
	changes := f.random.Perm(op.changes)[:min(killsPerOperation, op.changes)]
	slices.Sort(changes)
	for _, n := range changes {
		points = append(points, killPoint{n + 1, time.Duration(f.random.Int64N(int64(maxKillDelay)))})
	}
	return points
}

func (f *fixture) killOperatorAt(ctx context.Context, points []killPoint, changed <-chan struct{}) error {
	seen := 0
	for _, point := range points {
		for ; seen < point.change; seen++ {
			select {
			case <-changed:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		time.Sleep(point.delay) //nolint:forbidigo // The seeded delay selects the moment of the kill.
		var killErr error
		// The previous kill or a drain may have left no running operator.
		if err := wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			killErr = f.KillOperator(ctx)
			return killErr == nil, nil
		}); err != nil {
			return fmt.Errorf("kill the operator: %w", killErr)
		}
		logf("killed the operator after change %d", point.change)
	}
	return nil
}

func (f *fixture) printResults() {
	header := "  DURATION  LONGEST GAP  PARTITION CHANGES  OPERATION"
	AddReportEntry(fmt.Sprintf("Operations in %s mode, seed %d", f.mode, fw.Flags.Seed), "\n"+header+"\n"+strings.Join(f.results, "\n"))
}
