package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/highwater-io/highwater/internal/testkit/overlay"
)

// statusMutants are deliberate bugs in the operator. One operator has all of them, so each names its own violation.
var statusMutants = []struct {
	name, violation string
	edit            overlay.Edit
}{
	{"install-without-bytes", "receivedBytes is wrong for byte", overlay.Edit{
		File: "controllers/replicaset/internal/observed/startup.go",
		From: "receiving := ", To: "defer func() { is.ReceivedBytes = 0 }(); receiving := ",
	}},
	{"install-stall-silent", "InstallStalled is wrong .* the reason is Installing", overlay.Edit{
		File: "controllers/replicaset/internal/observed/startup.go",
		From: "StallAfter = 40 * time.Second", To: "StallAfter = time.Hour",
	}},
	{"install-judged-by-time", "^Stalled is wrong .* installing a metadata snapshot", overlay.Edit{
		File: "controllers/replicaset/internal/observed/startup.go",
		From: "return install != nil && (", To: "return false && (",
	}},
	{"unschedulable-stalls", "^Stalled is wrong .*Unschedulable", overlay.Edit{
		File: "controllers/replicaset/internal/rollout/stalled.go",
		From: "placementDelay = 15 * time.Minute", To: "placementDelay = 0",
	}},
	{"shutdown-as-fencing", `ISR cause is wrong .* NodeFenced, .*\[NodeShuttingDown\]`, overlay.Edit{
		File: "controllers/topicplan/replica.go",
		From: "case known:",
		To:   "case registered && broker.Fenced: next.Reason = hwv1alpha1.ReasonNodeFenced; case known:",
	}},
	{"flapping-delays-min-isr", "MinISRSatisfied is wrong .* writes are accepted", overlay.Edit{
		File: "controllers/partition/flapping.go",
		From: `c.Message = "" // It quotes the ISR.`,
		To:   `c.Message = ""; if conditionStatus(before, c.Type) == metav1.ConditionFalse { *c = metav1.Condition{} }`,
	}},
}

func mutantEdits() (edits []overlay.Edit) {
	for _, m := range statusMutants {
		edits = append(edits, m.edit)
	}
	return edits
}

// buildMutants returns a directory with the binaries of bin, but with an operator that has the bugs.
func buildMutants(bin string) (string, error) {
	dir, err := filepath.Abs(filepath.Join(bin, "proofs", "_status-mutants")) // The go command ignores its sources.
	if err != nil {
		return "", err
	}
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return "", err
	}
	program, err := overlay.Build(dir, "./cmd/operator", mutantEdits()...)
	if err != nil {
		return "", err
	}
	link := func(name string) error { return os.Link(filepath.Join(bin, name), filepath.Join(dir, name)) }
	return dir, errors.Join(link("highwater"), link("highwater-node"), os.Rename(program, filepath.Join(dir, "highwater-operator")))
}

// catchMutants runs only the status checker and its faults, and requires every mutant's violation.
func (s *soak) catchMutants(ctx context.Context) error {
	if err := s.connect(ctx); err != nil {
		return err
	}
	defer s.audit.stop()
	checker, err := newStatusChecker(ctx, s)
	if err != nil {
		return err
	}
	checking, stop := context.WithCancel(ctx)
	s.clients.running.Go(func() { checker.run(checking) })
	err = s.playStatusFaults(ctx)
	stop()
	s.clients.running.Wait()
	fmt.Printf("\n  %s\n", checker)
	violations := fmt.Sprint(checker.settle(ctx))
	for _, m := range statusMutants {
		if regexp.MustCompile("(?m)" + m.violation).MatchString(violations) {
			fmt.Printf("  caught %s\n", m.name)
		} else {
			err = errors.Join(err, fmt.Errorf("the mutant %s survived", m.name))
		}
	}
	return err
}
