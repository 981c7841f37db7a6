package manifests

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
)

var (
	firstSeed = flag.Uint64("seed", 0, "the first seed (default: $RAPID_SEED, or 1)")
	seeds     = flag.Uint64("seeds", 0, "the number of histories (default: 12 with -short, otherwise 100)")
	steps     = flag.Int("steps", 20, "the length of a history")
	minimize  = flag.Bool("minimize", true, "stop at the first history that fails, and shorten it")
	trace     = flag.Bool("trace", false, "print the operator's log and the conditions after each step")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	ctrl.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())
	os.Exit(m.Run())
}

func TestTheManifestDecides(t *testing.T) {
	first, count := *firstSeed, *seeds
	if first == 0 {
		first, _ = strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64)
		first = max(first, 1)
	}
	if count == 0 {
		count = 100
		if testing.Short() {
			count = 12
		}
	}
	for seed := first; seed < first+count; seed++ {
		passed := t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			h := generate(seed, *steps)
			violations := play(t, h)
			if len(violations) == 0 {
				return
			}
			if *minimize {
				h, violations = shorten(t, h, violations[0])
			}
			for _, v := range violations {
				t.Error(v)
			}
			t.Logf("after this history:\n%s\nrepeat it with: go test ./test/manifests -run Decides -seed=%d -seeds=1 -steps=%d", h, seed, *steps)
		})
		if !passed && *minimize {
			return
		}
	}
}

// shorten returns a minimal history that breaks the same rule as v, and its violations.
func shorten(t *testing.T, h history, v violation) (history, []violation) {
	shown := []violation{v}
	h = h.minimize(v.subject, func(candidate history) bool {
		violations := play(t, candidate)
		fails := slices.ContainsFunc(violations, v.sameRule)
		if fails {
			shown = violations
		}
		return fails
	})
	return h, shown
}

// Each of these histories has revealed a fault.
func TestKnownHistories(t *testing.T) {
	commit := func(s *subject, option string, alternative int) step {
		return step{verb: set, subject: s, choices: choices{option: s.options[option][alternative]}}
	}
	for name, h := range map[string]history{
		"a reverted Open":                         {commit(replicaSet, "access", 0), {verb: revert, subject: replicaSet}},
		"a reverted compact":                      {commit(topic, "cleanup", 0), {verb: revert, subject: topic}},
		"a short retention and a reapplication":   {commit(topic, "retention.time", 0), {verb: remove, subject: topic}, {verb: revert, subject: topic}},
		"a reverted rotation":                     {commit(user, "rotation", 0), {verb: revert, subject: user}},
		"an earlier rotate":                       {{verb: rotateAndFinish, subject: userWithOwnPassword}},
		"Delete and a reinstallation":             {commit(topic, "deletion", 0), {verb: reinstall}},
		"ACLs from before the cluster was opened": {commit(user, "acls", 0), commit(replicaSet, "access", 0)},
		"a held lag under a held default of compact": {
			commit(topic, "cleanup", 3), {verb: revert, subject: topic},
			commit(replicaSet, "cleanup", 0), {verb: revert, subject: replicaSet}, commit(replicaSet, "retention", 1),
		},
		"a restored compact in a recreated ReplicaSet": {
			commit(replicaSet, "cleanup", 0), {verb: revert, subject: replicaSet}, {verb: remove, subject: replicaSet}, {verb: revert, subject: replicaSet},
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, v := range play(t, h) {
				t.Errorf("%s\nafter this history:\n%s", v, h)
			}
		})
	}
}
