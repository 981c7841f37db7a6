package exec

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// scrubStepBytes is how much of a suspect segment Drain checks in one scrub.
const scrubStepBytes = 64 << 20

// Scrubber is the part of a Partition that finds corrupt records. Those concern only this replica, whereas an error to
// read them takes the directory offline.
//
// After each Drain, the core knows the log's current corruption, and the caller has been told of each range once.
type Scrubber struct {
	log      *log.Log
	core     *replication.Replica
	health   *health
	events   eventQueue
	repairer *Repairer
	// apart is PartitionConfig.ScrubApart.
	apart bool

	// reported are the corrupt ranges that an Output has had.
	reported   []log.Damage
	wasCorrupt bool
	// verifying is set from replication.Effects.Verify until no segment is suspect.
	verifying bool
}

// suspect reports whether the error of a lookup means that records are corrupt. It then schedules a check of their segment.
func suspect(l *log.Log, err error) bool {
	if !errors.Is(err, log.ErrCorrupt) {
		return false
	}
	l.Suspect(err)
	return true
}

// Suspect takes the error of a lookup that bypassed the executor.
func (s *Scrubber) Suspect(err error) { suspect(s.log, err) }

// Begin prepares a check of about limitBytes of the log, beginning with the suspect segments. The caller releases the
// mutex, calls Run, and passes the result to End. It returns nil after the whole log, and the next call starts over.
func (s *Scrubber) Begin(limitBytes int64) *log.Scrub {
	if !s.health.usable() {
		return nil
	}
	return s.log.BeginScrub(limitBytes)
}

// End takes the result of Run.
func (s *Scrubber) End(now ident.Instant, scrub *log.Scrub, runErr error) {
	_, err := s.log.EndScrub(scrub, runErr)
	if err != nil && s.health.usable() {
		s.health.fail(now, "check", err)
	}
}

// checkSuspects checks the segments in which a lookup has met an invalid batch, or requests that from the caller.
func (s *Scrubber) checkSuspects(now ident.Instant, out *Output) {
	if s.apart {
		out.Scrub = s.health.usable() && s.log.Suspects()
		return
	}
	for s.log.Suspects() {
		scrub := s.Begin(scrubStepBytes)
		if scrub == nil {
			return
		}
		s.End(now, scrub, scrub.Run())
	}
}

// report notifies the core and the caller of changes in the log's corruption.
func (s *Scrubber) report(now ident.Instant, out *Output) {
	if state := s.state(); state != s.core.Corruption() {
		s.events.step(now, state)
	}
	if s.verifying && !s.log.Suspects() {
		s.verifying = false
		s.events.step(now, replication.VerifyDone{})
	}
	state := s.core.Corruption()
	intact := !state.Corrupt && !state.Refilling
	out.Repaired = out.Repaired || intact && s.wasCorrupt
	s.wasCorrupt = !intact
	known := s.reported
	s.reported = s.log.Damage()
	for _, d := range s.reported {
		if !slices.ContainsFunc(known, func(k log.Damage) bool { return k.From <= d.From && k.To >= d.To }) {
			out.Damage = append(out.Damage, d)
		}
	}
}

func (s *Scrubber) state() replication.CorruptionChanged {
	refill, refilling := s.log.Refilling()
	from, discardable := s.repairer.discardable()
	return replication.CorruptionChanged{
		Corrupt: s.log.Damaged(), Refilling: refilling, RefillTo: refill.To, Discardable: discardable, DiscardFrom: from,
	}
}

// verify performs replication.Effects.Verify.
func (s *Scrubber) verify() {
	s.verifying = true
	s.log.SuspectAll()
}

// discard performs replication.Effects.Discard, and returns the log's new state.
func (s *Scrubber) discard(out *Output) replication.Event {
	if from, discardable := s.repairer.discardable(); discardable && from >= s.core.Corruption().DiscardFrom {
		out.Discarded = &log.Refill{From: from, To: s.log.EndOffset()}
		s.health.check("discard corrupt records", s.log.Discard(from))
	}
	return s.state()
}

// endRefill performs replication.Effects.Refilled, and returns the log's new state.
func (s *Scrubber) endRefill() replication.Event {
	s.health.check("finish re-replication", s.log.EndRefill())
	return s.state()
}
