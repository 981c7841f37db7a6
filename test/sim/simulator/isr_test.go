package simulator

import (
	"flag"
	"math/rand/v2"
	"testing"
)

var (
	isrSeeds = flag.Int("isr.seeds", 120, "how many schedules of the ISR simulation are played")
	isrFirst = flag.Uint64("isr.first", 1, "the seed of the first of them; 0: a fresh one")
)

// firstSeed logs and returns the seed of the first schedule. It draws a random one for 0.
func firstSeed(t *testing.T, first uint64) uint64 {
	t.Helper()
	if first == 0 {
		first = rand.Uint64N(1 << 40)
	}
	t.Logf("seeds from %d on", first)
	return first
}

// playISR plays so many schedules and sums what happened. A failure is shown as small as it can be made.
func playISR(t *testing.T, seeds int, disk DiskMode) (sum ISRCounts) {
	t.Helper()
	first, steps := firstSeed(t, *isrFirst), 0
	for seed := first; seed < first+uint64(seeds); seed++ {
		opts := ISROptions{Seed: seed, Disk: disk}
		r := RunISR(opts)
		if r.Violation != "" {
			small, shrunk := ShrinkISR(opts, 300)
			t.Fatalf("seed %d (%s): %s\nreplay: %s\nshrunk: %s\nreplay: %s\n%s", seed, r.Disk, r.Violation, ReplayISR(opts), shrunk.Violation, ReplayISR(small), shrunk.Trace)
		}
		steps += r.Steps
		sum.Add(r.Counts)
	}
	t.Logf("%d schedules, %d steps: %+v", seeds, steps, sum)
	return sum
}

// TestISRHolds plays random schedules of faults; see RunISR.
func TestISRHolds(t *testing.T) {
	sum := playISR(t, *isrSeeds, "")
	if sum.Acked == 0 || sum.Elections == 0 || sum.Expands == 0 || sum.Fences == 0 || sum.Reassigned == 0 || sum.Kills == 0 || sum.ReadAtFollowers == 0 || sum.Controllers == 0 ||
		sum.SentAhead == 0 || sum.StreamRestarts == 0 || sum.Relayed == 0 || sum.FailedDownloads == 0 || sum.Repairs == 0 || sum.SegmentsLost == 0 {
		t.Fatalf("the schedules prove nothing: %+v", sum)
	}
}

// Schedules that once failed. A change of what a seed draws makes them ordinary ones.
func TestISRSchedulesThatOnceFailed(t *testing.T) {
	for seed, what := range map[uint64]string{
		133756200382:    "the min ISR was lowered to 1 while a node without its disk was the last in sync, which nothing survives",
		251913805822560: "after two unclean elections a follower served what its leader had not committed again",
		7000030693:      "a leader that was elected out of sync under flush: Always served what it had not flushed",
		7000001114:      "the checker went by a min ISR that the replica had not been told yet",
		7000008919:      "damaged records were deleted, and back after a crash before the checkpoint",
		7000016859:      "a leader that was ahead of metadata by the controller's answer dropped a higher min ISR",
		8000020636:      "the checker had not seen the high watermark move between two fetches that were woken together",
		8000037474:      "ELR was turned on under an ISR of one, whose machine then died",
		9000013409:      "a proposal was refused at the instant of a deadline, which the checker took for a hot loop",
	} {
		if r := RunISR(ISROptions{Seed: seed, Skip: Skip{traitPipeline: true}}); r.Violation != "" {
			t.Errorf("seed %d (%s): %s", seed, what, r.Violation)
		}
	}
}

func TestPipelinedFollowerRejoinsAfterALateFetchWithALowerOffset(t *testing.T) {
	if r := RunISR(ISROptions{Seed: 76959030944139}); r.Violation != "" {
		t.Error(r.Violation)
	}
}

func TestISRRunRepeatsItself(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		a, b := RunISR(ISROptions{Seed: seed, Visit: func(uint64) {}}), RunISR(ISROptions{Seed: seed, Verbose: true})
		if a.Hash != b.Hash || a.Steps != b.Steps {
			t.Fatalf("seed %d: hash %016x in %d steps, then %016x in %d", seed, a.Hash, a.Steps, b.Hash, b.Steps)
		}
	}
}
