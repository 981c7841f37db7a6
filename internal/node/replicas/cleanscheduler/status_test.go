package cleanscheduler

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

func at(d time.Duration) ident.Instant { return ident.Instant(d) }

func lateBelow(dirtyFrom, dueBelow ident.Offset) Observation {
	return Observation{
		CleanState: log.CleanState{DirtyBytes: 1, DueBelow: dueBelow, Late: true, Overdue: true}, DirtyFrom: dirtyFrom, Holder: ident.NoNode,
	}
}

func wantProblem(t *testing.T, s *cleanStatus, now time.Duration, want string) {
	t.Helper()
	if got, message := s.problem(at(now)); got != want {
		t.Fatalf("after %v: %q (%s), want %q", now, got, message, want)
	}
}

func TestCompactionIsOverdueOnlyIfItDoesNotReachWhatWasDue(t *testing.T) {
	var s cleanStatus
	for minute := range ident.Offset(20) { // always late, and always progressing
		s.observe(at(time.Duration(minute)*time.Minute), lateBelow(minute*10, minute*10+10))
		wantProblem(t, &s, time.Duration(minute)*time.Minute, "")
	}
	s.observe(at(25*time.Minute), lateBelow(190, 900))
	wantProblem(t, &s, 25*time.Minute, nodeapi.CompactionOverdue)
	s.observe(at(26*time.Minute), lateBelow(200, 900))
	wantProblem(t, &s, 26*time.Minute, "")
}

func TestFailedCompactionIsReportedAndRetried(t *testing.T) {
	for reason, c := range map[string]struct {
		err   error
		retry time.Duration
	}{nodeapi.CompactionNoRoom: {log.ErrNoRoom, time.Minute}, nodeapi.CompactionFailed: {log.ErrCorrupt, 5 * time.Minute}} {
		var s cleanStatus
		s.observe(0, lateBelow(0, 10))
		s.ran(0, log.CleanStats{}, true, false, c.err)
		wantProblem(t, &s, 0, reason)
		early, _ := s.due(at(c.retry - 1))
		if due, _ := s.due(at(c.retry)); early || !due {
			t.Errorf("%s: due before %v: %v, and then: %v", reason, c.retry, early, due)
		}
		s.ran(at(c.retry), log.CleanStats{}, true, true, nil)
		s.observe(at(c.retry), Observation{DirtyFrom: 10, Holder: ident.NoNode})
		wantProblem(t, &s, c.retry, "")
	}
}

func TestCorruptionIsReportedAlthoughNothingIsDue(t *testing.T) {
	var s cleanStatus
	s.observe(at(time.Hour), Observation{CleanState: log.CleanState{Corrupt: true}, Holder: ident.NoNode})
	wantProblem(t, &s, time.Hour, nodeapi.CompactionFailed)
}

func TestLogWithManyKeysMovesToTheLargeMap(t *testing.T) {
	var s cleanStatus
	s.observe(0, lateBelow(0, 10))
	s.ran(0, log.CleanStats{}, true, false, log.ErrOffsetMapFull)
	wantProblem(t, &s, 0, "")
	if due, short := s.due(0); !due || short {
		t.Fatalf("due %v, short %v", due, short)
	}
}

func TestHeldTombstonesAreReportedUntilTheFollowerHasThem(t *testing.T) {
	var s cleanStatus
	s.ran(0, log.CleanStats{HeldTombstones: 1, FirstHeld: 7}, true, true, nil)
	for from, want := range map[ident.Offset]string{7: nodeapi.TombstonesHeld, 8: ""} {
		s.observe(0, Observation{Hold: replication.TombstoneHold{Active: true, From: from}, Holder: 2})
		wantProblem(t, &s, 0, want)
	}
}
