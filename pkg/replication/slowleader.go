package replication

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// When a leading node is slow (docs/adr/0021).
const (
	// SlowLeaderFloor is what an append takes at least, on average, for its node to be slow.
	SlowLeaderFloor = 500 * time.Millisecond
	// SlowLeaderFactor is how many times as long as its followers' it takes.
	SlowLeaderFactor = 5
	// SlowLeaderAfter is for how long that has to be so, without a break.
	SlowLeaderAfter = 10 * time.Second
	// SlowLeaderHold is for how long a slow node is one after its last slow append.
	SlowLeaderHold = 5 * time.Minute

	slowLeaderWindow   = 5  // seconds over which appends are averaged
	slowLeaderMemory   = 60 // seconds for which it is known how followers were, and a silent one is waited for
	slowLeaderLeast    = 3  // slow appends that it takes, unless one takes SlowLeaderAfter alone
	slowLeaderBlindFor = 3 * time.Second
)

// DiskWork is what an append consists of.
type DiskWork uint8

// The kinds of DiskWork. An append takes as long as one of each.
const (
	WriteWork DiskWork = iota
	FlushWork          // where only flushed records count
	diskWorks
)

// A DiskTicket is work that has begun; the zero one is not looked at.
type DiskTicket uint64

// SlowLeader notices that a node which leads partitions appends much slower than those who follow them: that its disk is
// slow, and not the cluster. What it knows of followers is how long they take from the answer that carries records until
// they ask for what comes after them. Work that has not ended counts with its age.
//
// It is not safe for concurrent use.
type SlowLeader struct {
	last      DiskTicket
	working   map[DiskTicket]diskWork
	own       [diskWorks]meanWindow
	followers map[ident.NodeID]*meanWindow
	sent      map[sentTo]sentRecords

	slow   bool
	until  ident.Instant
	since  ident.Instant // of the streak, with streak
	streak bool
	long   int // slow pieces of work since it was well
	looked ident.Instant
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
	from ident.Offset // of the first
	at   ident.Instant
	// ahead is set if earlier records were still in flight.
	ahead bool
}

// NewSlowLeader makes one that knows nothing yet.
func NewSlowLeader() *SlowLeader {
	s := &SlowLeader{working: map[DiskTicket]diskWork{}, followers: map[ident.NodeID]*meanWindow{}, sent: map[sentTo]sentRecords{}}
	for i := range s.own {
		s.own[i] = newMeanWindow(slowLeaderWindow)
	}
	return s
}

// Begin notes that this node begins to write or flush a partition that it leads. What it does as a follower counts only
// while it is slow, as a sign that it still is.
func (s *SlowLeader) Begin(now ident.Instant, kind DiskWork, leads bool) DiskTicket {
	if !leads && !s.slow {
		return 0
	}
	s.last++
	s.working[s.last] = diskWork{kind, now}
	return s.last
}

// End notes that the work is over; one that did not reach the disk does not count.
func (s *SlowLeader) End(now ident.Instant, t DiskTicket, counts bool) {
	w, ok := s.working[t]
	delete(s.working, t)
	if !ok || !counts {
		return
	}
	took := now.Sub(w.began)
	s.own[w.kind].add(now, took)
	if took >= SlowLeaderFloor/time.Duration(diskWorks) {
		s.long++
	}
}

// Sent notes that a follower is about to be sent records from an offset on.
func (s *SlowLeader) Sent(now ident.Instant, follower ident.NodeID, id ident.TopicPartition, from ident.Offset) {
	to := sentTo{follower, id}
	if old, waits := s.sent[to]; !waits || from > old.from {
		s.sent[to] = sentRecords{from: from, at: now}
	}
}

// SentAhead is Sent for records that follow unacknowledged ones. Only one response at a time is measured.
func (s *SlowLeader) SentAhead(now ident.Instant, follower ident.NodeID, id ident.TopicPartition, from ident.Offset) {
	to := sentTo{follower, id}
	if _, waits := s.sent[to]; !waits {
		s.sent[to] = sentRecords{from: from, at: now, ahead: true}
	}
}

// Asked notes that a follower asks for what is at an offset: it has all before.
func (s *SlowLeader) Asked(now ident.Instant, follower ident.NodeID, id ident.TopicPartition, at ident.Offset) {
	to := sentTo{follower, id}
	sent, waits := s.sent[to]
	if sent.ahead && at <= sent.from { // it acknowledges the earlier records
		return
	}
	delete(s.sent, to)
	if !waits || at <= sent.from { // the answer never came, which says nothing of the follower's disk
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

// SlowLeaderVerdict is what Look says. Own and Followers are how long their appends take, on average.
type SlowLeaderVerdict struct {
	Slow           bool
	Changed        bool
	Own, Followers time.Duration
}

// Look says whether the node is slow. It is to be called every second; inSync says whether, by metadata, the node leads a
// partition and the follower is in its ISR.
func (s *SlowLeader) Look(now ident.Instant, inSync func(ident.TopicPartition, ident.NodeID) bool) SlowLeaderVerdict {
	for to, sent := range s.sent {
		if !inSync(to.id, to.follower) || now.Sub(sent.at) > slowLeaderMemory*time.Second {
			delete(s.sent, to)
		}
	}
	if gap := now.Sub(s.looked); gap > slowLeaderBlindFor {
		s.since = s.since.Add(gap - time.Second) // a process stall neither counts toward a streak nor ends it
	}
	s.looked = now
	own, hanging, oldest := s.ownMean(now)
	followers, known := s.followersMean(now)
	v := SlowLeaderVerdict{Own: own, Followers: followers}
	if s.slow {
		if own >= SlowLeaderFloor {
			s.until = now.Add(SlowLeaderHold)
		}
		if now >= s.until {
			s.slow, s.streak, s.long, v.Changed = false, false, 0, true
		}
		v.Slow = s.slow
		return v
	}
	switch bad := known && own >= SlowLeaderFloor && own >= SlowLeaderFactor*followers; {
	case !bad:
		s.streak, s.long = false, 0
		return v
	case !s.streak:
		s.streak, s.since = true, now
	}
	if now.Sub(s.since) >= SlowLeaderAfter && (s.long+hanging >= slowLeaderLeast || oldest >= SlowLeaderAfter) {
		s.slow, s.until = true, now.Add(SlowLeaderHold)
		v.Slow, v.Changed = true, true
	}
	return v
}

// ownMean is how long an append takes, with how many hang, and the oldest of them for how long.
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

// followersMean is the median of what the followers take, the larger one of two: leadership is of no use to a cluster
// of which half is as slow. One who had nothing to do lately is known by what it did last.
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

// sum is durations added up.
type sum struct {
	total time.Duration
	n     int
}

func (s *sum) add(d time.Duration) { s.total, s.n = s.total+d, s.n+1 }

func (s *sum) join(o sum) { s.total, s.n = s.total+o.total, s.n+o.n }

func (s sum) mean() time.Duration {
	if s.n == 0 {
		return 0
	}
	return s.total / time.Duration(s.n)
}

// meanWindow keeps sums by second, for as many seconds as it has slots.
type meanWindow []struct {
	second int64
	sum
}

func newMeanWindow(seconds int) meanWindow { return make(meanWindow, seconds) }

func (w meanWindow) add(now ident.Instant, d time.Duration) {
	second := int64(now) / int64(time.Second)
	slot := &w[second%int64(len(w))]
	if slot.second != second {
		slot.second, slot.sum = second, sum{}
	}
	slot.add(d)
}

// over is the sum of the last seconds, the one that is under way included.
func (w meanWindow) over(now ident.Instant, seconds int64) (total sum) {
	second := int64(now) / int64(time.Second)
	for i := range w {
		if w[i].second > second-seconds && w[i].second <= second {
			total.join(w[i].sum)
		}
	}
	return total
}
