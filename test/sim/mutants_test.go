package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/test/sim/simulator"
)

// The mutants of the quorum and the ISR that are caught within a few schedules share one build.
// make sim MUTANTS=1 tries all.
func TestQuickMutantsAreCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the simulator")
	}
	quick := slices.DeleteFunc(mutants(), func(m mutant) bool {
		return m.of.name != "quorum" && m.of.name != "isr" || m.within > 200
	})
	program, remove, err := buildMutants(quick...)
	if err != nil {
		t.Fatal(err)
	}
	defer remove()
	p := &proof{seed: 1, workers: 1}
	for _, m := range quick {
		t.Run(m.name, func(t *testing.T) {
			if _, violation, err := p.catch(program, m); err != nil || violation == "" {
				t.Errorf("not caught within %d schedules: %v", m.within, err)
			}
		})
	}
	t.Run("a failure is shrunk and replayed", func(t *testing.T) {
		m := quick[slices.IndexFunc(quick, func(m mutant) bool { return m.name == "ack-on-append" })]
		checkShrunkAndReplayed(t, p, program, m)
	})
}

var shrunkLines = regexp.MustCompile(`(?m)^shrunk to (\d+) of (\d+) events: (.*)\nreplay:  go run ./test/sim (.*)$`)

// checkShrunkAndReplayed checks that a failing schedule is shrunk to at most half of its events, that it still breaks the
// same invariant, and that the printed command reproduces it.
func checkShrunkAndReplayed(t *testing.T, p *proof, program string, m mutant) {
	out, _, err := m.run(program, p.huntArgs(m, "-shrink=100")...)
	original, shrunk := failedLine.FindStringSubmatch(string(out)), shrunkLines.FindStringSubmatch(string(out))
	if err != nil || original == nil || shrunk == nil {
		t.Fatalf("no shrunk failure (%v) in:\n%s", err, out)
	}
	left, _ := strconv.Atoi(shrunk[1])
	all, _ := strconv.Atoi(shrunk[2])
	violation, replayArgs := shrunk[3], strings.Fields(shrunk[4])
	if left > all/2 || simulator.InvariantOf(violation) != simulator.InvariantOf(original[2]) {
		t.Errorf("%q in %d events was shrunk to %q in %d", original[2], all, violation, left)
	}
	out, failed, err := m.run(program, replayArgs...)
	if err != nil || !failed || !strings.Contains(string(out), "FAILED: "+violation) {
		t.Errorf("replaying %v did not fail with %q: %v", replayArgs, violation, err)
	}
}
