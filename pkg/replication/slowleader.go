package replication

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// The thresholds of SlowLeader (docs/adr/0021).
const (
	// SlowLeaderFloor is the minimum mean append latency of a slow broker.
	SlowLeaderFloor = 500 * time.Millisecond
	// SlowLeaderFactor is the minimum ratio of that latency to its followers'.
	SlowLeaderFactor = 5
	// SlowLeaderAfter is how long both conditions must hold without interruption.
	SlowLeaderAfter = 10 * time.Second
	// SlowLeaderHold is how long a broker remains slow after its last slow append.
	SlowLeaderHold = 5 * time.Minute

	slowLeaderWindow = 5               // seconds over which appends are averaged
	slowLeaderMemory = 60              // seconds for which a follower's measurements and unacknowledged records are kept
	slowLeaderMinOps = 3               // slow operations required, unless a single one takes SlowLeaderAfter
	slowLeaderStall  = 3 * time.Second // a longer gap between checks is a process stall
)

// DiskWork is a disk operation that is part of an append.
type DiskWork uint8

// An append takes as long as one operation of each kind.
const (
	WriteWork DiskWork = iota
	FlushWork          // only with Config.FlushAlways
	diskWorks
)

// DiskTicket identifies an operation in progress. The zero ticket is not measured.
type DiskTicket uint64

// SlowLeader detects that a leader's disk is much slower than its followers', as opposed to the whole cluster being slow.
// A follower's latency is the time from a response with records to its fetch of the offset after them. An operation that
// has not ended counts with its age.
//
// It is not safe for concurrent use.
type SlowLeader struct {
	lastTicket DiskTicket
	working    map[DiskTicket]diskWork
	own        [diskWorks]meanWindow
	followers  map[ident.NodeID]*meanWindow
	sent       map[sentTo]sentRecords
	restarted  map[ident.NodeID]ident.Instant // when each follower's latest full fetch request arrived

	lastCheck ident.Instant

	// A streak is a series of checks that exceed the thresholds.
	inStreak    bool
	streakStart ident.Instant
	slowOps     int // slow operations since the last check within the thresholds

	slow      bool
	slowUntil ident.Instant
}

type diskWork struct {
	kind  DiskWork
	began ident.Instant
}

type sentTo struct {
	follower ident.NodeID
	id       ident.TopicPartition
}

type sentRecords struct {
	from ident.Offset // of the first record
	at   ident.Instant
	// ahead is set if earlier records were still in flight.
	ahead bool
}

// NewSlowLeader creates a detector without measurements.
func NewSlowLeader() *SlowLeader {
	s := &SlowLeader{
		working: map[DiskTicket]diskWork{}, followers: map[ident.NodeID]*meanWindow{},
		sent: map[sentTo]sentRecords{}, restarted: map[ident.NodeID]ident.Instant{},
	}
	for i := range s.own {
		s.own[i] = newMeanWindow(slowLeaderWindow)
	}
	return s
}

// Begin records the start of a write or flush. An operation on a followed partition counts only while the broker is slow,
// as evidence that it still is.
func (s *SlowLeader) Begin(now ident.Instant, kind DiskWork, leads bool) DiskTicket {
	if !leads && !s.slow {
		return 0
	}
	s.lastTicket++
	s.working[s.lastTicket] = diskWork{kind, now}
	return s.lastTicket
}

// End records the end of an operation. counts is false if it did not reach the disk.
func (s *SlowLeader) End(now ident.Instant, t DiskTicket, counts bool) {
	w, ok := s.working[t]
	delete(s.working, t)
	if !ok || !counts {
		return
	}
	took := now.Sub(w.began)
	s.own[w.kind].add(now, took)
	if took >= SlowLeaderFloor/time.Duration(diskWorks) {
		s.slowOps++
	}
}

// Sent records that a follower is about to be sent records from an offset on.
func (s *SlowLeader) Sent(now ident.Instant, follower ident.NodeID, id ident.TopicPartition, from ident.Offset) {
	to := sentTo{follower, id}
	if old, measuring := s.sent[to]; !measuring || from > old.from {
		s.sent[to] = sentRecords{from: from, at: now}
	}
}

// SentAhead is Sent for records that follow unacknowledged ones. Only one response at a time is measured.
func (s *SlowLeader) SentAhead(now ident.Instant, follower ident.NodeID, id ident.TopicPartition, from ident.Offset) {
	to := sentTo{follower, id}
	if _, measuring := s.sent[to]; !measuring {
		s.sent[to] = sentRecords{from: from, at: now, ahead: true}
	}
}

// Fetched records a follower's fetch at an offset.
func (s *SlowLeader) Fetched(now ident.Instant, follower ident.NodeID, id ident.TopicPartition, at ident.Offset) {
	to := sentTo{follower, id}
	sent, measuring := s.sent[to]
	if sent.ahead && at <= sent.from { // it acknowledges the earlier records
		return
	}
	delete(s.sent, to)
	if !measuring || at <= sent.from { // the response was lost, which indicates nothing about the follower's disk
		return
	}
	w := s.followers[follower]
	if w == nil {
		fresh := newMeanWindow(slowLeaderMemory)
		w = &fresh
		s.followers[follower] = w
	}
	w.add(now, now.Sub(sent.at))
}

// Restarted is Fetched for a full fetch request. The follower discards the responses that are still on their way, and
// the wait for their repetition is the leader's.
func (s *SlowLeader) Restarted(now ident.Instant, follower ident.NodeID, id ident.TopicPartition, at ident.Offset) {
	s.Fetched(now, follower, id, at)
	delete(s.sent, sentTo{follower, id})
	s.restarted[follower] = now
}

// Superseded reports whether a follower may have abandoned a request, whose response must then not be measured.
func (s *SlowLeader) Superseded(follower ident.NodeID, arrived ident.Instant) bool {
	return arrived < s.restarted[follower]
}

// SlowLeaderVerdict is the result of Check. Own and Followers are mean append latencies.
type SlowLeaderVerdict struct {
	Slow           bool
	Changed        bool
	Own, Followers time.Duration
}

// Check decides whether the broker is slow. Call it every second. inSync reports whether the broker leads a partition
// whose ISR has the follower.
func (s *SlowLeader) Check(now ident.Instant, inSync func(ident.TopicPartition, ident.NodeID) bool) SlowLeaderVerdict {
	for to, sent := range s.sent {
		if !inSync(to.id, to.follower) || now.Sub(sent.at) > slowLeaderMemory*time.Second {
			delete(s.sent, to)
		}
	}
	if gap := now.Sub(s.lastCheck); gap > slowLeaderStall {
		s.streakStart = s.streakStart.Add(gap - time.Second) // a process stall neither counts toward a streak nor ends it
	}
	s.lastCheck = now
	own, hanging, oldest := s.ownMean(now)
	followers, known := s.followersMean(now)
	v := SlowLeaderVerdict{Own: own, Followers: followers}
	if s.slow {
		if own >= SlowLeaderFloor {
			s.slowUntil = now.Add(SlowLeaderHold)
		}
		if now >= s.slowUntil {
			s.slow = false
			s.endStreak()
			v.Changed = true
		}
		v.Slow = s.slow
		return v
	}
	if !known || own < SlowLeaderFloor || own < SlowLeaderFactor*followers {
		s.endStreak()
		return v
	}
	if !s.inStreak {
		s.inStreak = true
		s.streakStart = now
	}
	if now.Sub(s.streakStart) >= SlowLeaderAfter && (s.slowOps+hanging >= slowLeaderMinOps || oldest >= SlowLeaderAfter) {
		s.slow = true
		s.slowUntil = now.Add(SlowLeaderHold)
		v.Slow = true
		v.Changed = true
	}
	return v
}

func (s *SlowLeader) endStreak() {
	s.inStreak = false
	s.slowOps = 0
}

// ownMean returns the broker's mean append latency, the number of hanging operations, and the age of the oldest.
func (s *SlowLeader) ownMean(now ident.Instant) (mean time.Duration, hanging int, oldest time.Duration) {
	var aged [diskWorks]sum
	for _, w := range s.working {
		if age := now.Sub(w.began); age >= SlowLeaderFloor {
			aged[w.kind].add(age)
			hanging++
			oldest = max(oldest, age)
		}
	}
	for kind := range s.own {
		total := s.own[kind].over(now, slowLeaderWindow)
		total.join(aged[kind])
		mean += total.mean()
	}
	return mean, hanging, oldest
}

// followersMean returns the upper median of the followers' mean latencies: moving leadership does not help if half of
// them are as slow. An idle follower counts with its earlier measurements.
func (s *SlowLeader) followersMean(now ident.Instant) (time.Duration, bool) {
	waiting := map[ident.NodeID]sum{}
	for to, sent := range s.sent {
		total := waiting[to.follower]
		if age := now.Sub(sent.at); age >= SlowLeaderFloor {
			total.add(age)
			waiting[to.follower] = total
		}
	}
	for id := range waiting {
		if s.followers[id] == nil {
			fresh := newMeanWindow(slowLeaderMemory)
			s.followers[id] = &fresh
		}
	}
	var means []time.Duration
	for id, w := range s.followers {
		total := w.over(now, slowLeaderWindow)
		total.join(waiting[id])
		if total.n == 0 {
			total = w.over(now, slowLeaderMemory)
		}
		if total.n == 0 {
			delete(s.followers, id)
			continue
		}
		means = append(means, total.mean())
	}
	if len(means) == 0 {
		return 0, false
	}
	slices.Sort(means)
	return means[len(means)/2], true
}

// sum accumulates durations.
type sum struct {
	total time.Duration
	n     int
}

func (s *sum) add(d time.Duration) { s.join(sum{total: d, n: 1}) }

func (s *sum) join(o sum) {
	s.total += o.total
	s.n += o.n
}

func (s sum) mean() time.Duration {
	if s.n == 0 {
		return 0
	}
	return s.total / time.Duration(s.n)
}

// meanWindow is a ring of sums, one for each second.
type meanWindow []struct {
	second int64
	sum
}

func newMeanWindow(seconds int) meanWindow { return make(meanWindow, seconds) }

func (w meanWindow) add(now ident.Instant, d time.Duration) {
	second := int64(now) / int64(time.Second)
	slot := &w[second%int64(len(w))]
	if slot.second != second {
		slot.second = second
		slot.sum = sum{}
	}
	slot.add(d)
}

// over returns the sum of the last seconds, including the current one.
func (w meanWindow) over(now ident.Instant, seconds int64) (total sum) {
	second := int64(now) / int64(time.Second)
	for i := range w {
		if w[i].second > second-seconds && w[i].second <= second {
			total.join(w[i].sum)
		}
	}
	return total
}
