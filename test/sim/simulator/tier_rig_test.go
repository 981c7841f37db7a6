package simulator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

// tierScenario is a schedule without random faults. All invariants apply, and it ends with those of healing.
type tierScenario struct {
	*tierSim
	t *testing.T
}

func newTierScenario(t *testing.T, traits ...string) tierScenario {
	s := tierScenario{newTierSim(TierOptions{Seed: 1, Verbose: true}), t}
	s.plan.traits = map[string]bool{}
	for _, trait := range traits {
		s.plan.traits[trait] = true
	}
	s.objectBytes, s.interval, s.model.retention = 500, 200*time.Millisecond, noLimits
	s.start()
	t.Cleanup(func() {
		if s.store.script = nil; !t.Failed() {
			s.source.pausedUntil, s.source.cutOffUntil = [3]ident.Instant{}, [3]ident.Instant{}
			s.heal()
		}
		if s.store.close(); s.failed != "" {
			t.Errorf("%s\n%s", s.failed, s.w.Text())
		}
	})
	return s
}

func (s tierScenario) await(what string, done func() bool) {
	s.t.Helper()
	if !s.runFor(time.Minute, done) {
		s.t.Fatalf("timed out waiting until %s", what)
	}
}

func (s tierScenario) expect(holds bool, format string, args ...any) {
	s.t.Helper()
	if !holds {
		s.t.Fatalf(format, args...)
	}
}

func (s tierScenario) end() ident.Offset { return s.source.leader().Log().EndOffset() }

// fill commits some batches, and returns the log end.
func (s tierScenario) fill(batches int) ident.Offset {
	s.t.Helper()
	s.await("the leader serves", func() bool { p, _ := s.source.serving(); return p != nil })
	for range batches {
		s.produce(s.source.leader(), s.w.Dice, noProducer)
	}
	s.await("the records are committed", func() bool { return s.source.leader().HighWatermark() == s.end() })
	return s.end()
}

func (s tierScenario) awaitUpload() {
	s.t.Helper()
	s.await("the bucket has all records", func() bool {
		return s.source.manifest != nil && s.source.manifest.End == s.end() && s.store.pending == 0
	})
	s.runFor(3*tierTick, nil)
}

func (s tierScenario) evict(ids ...ident.NodeID) {
	for _, id := range ids {
		s.source.retain(id, log.Limits{Ms: -1})
	}
}

func (s tierScenario) awaitReadable() {
	s.t.Helper()
	s.await("the leader serves the whole log", func() bool { return s.checkLeader(s.w.Dice) })
}

func (s tierScenario) delete(before ident.Offset) {
	s.t.Helper()
	s.deleteRecords(before)
	s.await("the deletion is acknowledged", func() bool {
		for id := range s.source.replicas {
			s.source.flush(ident.NodeID(id))
		}
		return s.model.deleted.end >= before
	})
}

func (s tierScenario) setRetention(limits log.Limits) {
	s.model.retention, s.source.config.retention = limits, limits
	s.source.publish()
}

// rejectRequests fails the kinds of request, or all.
func (s tierScenario) rejectRequests(ops ...storetest.Op) {
	s.store.script = func(_ *tierArchiver, op storetest.Op, _ string) (time.Duration, error) {
		if len(ops) == 0 || slices.Contains(ops, op) {
			return 0, errStoreDown
		}
		return 0, nil
	}
}

// isolate removes a follower from the ISR.
func (s tierScenario) isolate(ids ...ident.NodeID) {
	s.t.Helper()
	for _, id := range ids {
		s.source.pausedUntil[id] = ident.Never
	}
	s.fill(1)
}

// compactAll includes the leader's active segment, and then lets the tombstones expire.
func (s tierScenario) compactAll() {
	s.must(s.source.leader().Log().Roll())
	s.source.compact(s.source.meta.Leader)
	s.runFor(time.Second, nil)
}

func (s tierScenario) unlisted() (keys []string) {
	for _, key := range s.store.Keys() {
		if key = strings.TrimPrefix(key, s.source.key("")); strings.HasPrefix(key, layout.DataDir) && !s.source.listed[key] {
			keys = append(keys, key)
		}
	}
	return keys
}
