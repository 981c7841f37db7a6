package replication

import (
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"pgregory.net/rapid"
)

// sessionBench is a follower's fetch session with a broker that leads many partitions, each with a real Replica. It
// plays both sides, and tracks what the follower has learned.
type sessionBench struct {
	cores   []*bench
	session *FetchSession[sessionSlot]
	reader  *ReaderSession[int]
	asked   ident.Instant
	token   Token
	told    []ReadResult // what the follower knows of each partition, from results and from their absence
	want    []FetchPosition
}

type sessionSlot struct {
	index int
	token Token
}

func (b *sessionBench) LastRequest() ident.Instant { return b.asked }

func newSessionBench(partitions int, isr ...ident.NodeID) *sessionBench {
	b := &sessionBench{
		session: NewFetchSession[sessionSlot](partitions), reader: NewReaderSession[int](),
		told: make([]ReadResult, partitions), want: make([]FetchPosition, partitions),
	}
	for range partitions {
		core := newBench(Config{})
		core.lead(1, isr...)
		b.cores = append(b.cores, core)
	}
	return b
}

func keyOf(i int) FetchKey { return FetchKey{Name: "t", Index: int32(i)} }

func (b *sessionBench) position(i int, offset ident.Offset) FetchPosition {
	return FetchPosition{Leader: 1, LeaderEpoch: b.cores[i].r.LeaderEpoch(), Offset: offset, LastFetchedEpoch: ident.UnknownEpoch}
}

func (b *sessionBench) follow(i int, offset ident.Offset) {
	b.want[i] = b.position(i, offset)
	b.reader.Want(i, b.want[i])
}

// step passes an event to a replica, and its updates to the session.
func (b *sessionBench) step(i int, ev Event) {
	core := b.cores[i]
	hw, start := core.r.HighWatermark(), core.log.start
	core.step(ev)
	p := b.session.partitions[keyOf(i)]
	if p == nil {
		return
	}
	if slices.Contains(core.out.Wake, p.Of.token) || hw != core.r.HighWatermark() || start != core.log.start {
		b.session.MarkReady(p)
	}
}

func (b *sessionBench) question(p FetchPosition) Fetch {
	return Fetch{Replica: 2, BrokerEpoch: 102, LeaderEpoch: p.LeaderEpoch, Offset: p.Offset, LastFetchedEpoch: p.LastFetchedEpoch, LogStart: p.LogStart}
}

// fetch sends one request and returns the partitions in its response.
func (b *sessionBench) fetch(now ident.Instant) map[int]ReadResult {
	r := b.reader.Next()
	b.asked = now
	if r.Full() {
		b.session = NewFetchSession[sessionSlot](len(b.cores))
		for i, core := range b.cores {
			for _, p := range core.r.leader.fetches {
				b.step(i, CancelFetch{Token: p.token})
			}
		}
	} else {
		b.session.Epoch = NextSessionEpoch(b.session.Epoch)
	}
	for _, i := range r.Forget {
		if p := b.session.Forget(keyOf(i)); p != nil {
			b.cores[i].step(CancelFetch{Token: p.Of.token})
		}
	}
	for _, a := range r.Partitions {
		p, _ := b.session.Put(keyOf(a.Key), b.question(a.Position), 1)
		p.Of.index = a.Key
	}
	b.session.Begin()
	round := b.session.Take(nil)
	answers := make([]ReadResult, len(round))
	said := map[int]ReadResult{}
	for n, p := range round {
		core := b.cores[p.Of.index]
		core.now = now
		core.step(CancelFetch{Token: p.Of.token})
		core.step(p.NextFetch())
		answers[n] = core.out.ReadResults[0]
		if a := answers[n]; a.Code == None && a.Diverging == NoEpochEnd && a.From == a.Below {
			b.token++
			p.Of.token = b.token
			ask := p.Fetch
			ask.Token = b.token
			b.step(p.Of.index, DelayFetch{Fetch: ask, Seen: a.Below, Reader: b})
		}
	}
	for n, p := range round {
		if p.MustSend(answers[n], answers[n].Below > answers[n].From) {
			p.MarkSent(answers[n])
			said[p.Of.index] = answers[n]
		}
	}
	b.session.Return(round, func(n int) Verdict {
		if a := answers[n]; a.Code == None && a.Diverging == NoEpochEnd && a.From == a.Below {
			return Delayed
		}
		return Served
	})
	b.reader.HandleResponse(&r, 7)
	for i, a := range said {
		if position, ok := b.reader.Position(&r, i); !ok || position != b.want[i] {
			panic("an answer to another question")
		}
		b.told[i] = a
	}
	return said
}

// After any events, the incremental responses give the follower the same knowledge as a full fetch would.
func TestIncrementalFetchesMatchFullFetches(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const partitions = 3
		b := newSessionBench(partitions, 1, 2, 3)
		now := 100 * second
		following := map[int]bool{}
		anyOf := func(t *rapid.T) int { return rapid.IntRange(0, partitions-1).Draw(t, "partition") }
		token := Token(1 << 40)
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				now += ident.Instant(rapid.IntRange(0, 100).Draw(t, "ms")) * ident.Instant(time.Millisecond)
			},
			"append": func(t *rapid.T) {
				i := anyOf(t)
				token++
				b.cores[i].now = now
				b.cores[i].records[token] = rapid.IntRange(1, 3).Draw(t, "records")
				b.step(i, Produce{Token: token, Acks: 1, Timeout: time.Hour})
			},
			"another follower": func(t *rapid.T) {
				i := anyOf(t)
				core := b.cores[i]
				core.now = now
				b.step(i, Fetch{Replica: 3, BrokerEpoch: 103, LeaderEpoch: core.r.LeaderEpoch(), Offset: core.log.end, LastFetchedEpoch: -1})
			},
			"catch up": func(t *rapid.T) {
				i := anyOf(t)
				following[i] = true
				b.follow(i, b.cores[i].log.end)
				b.fetch(now)
				b.cores[i].now = now
				b.step(i, Fetch{Replica: 3, BrokerEpoch: 103, LeaderEpoch: b.cores[i].r.LeaderEpoch(), Offset: b.cores[i].log.end, LastFetchedEpoch: -1})
			},
			"raise log start": func(t *rapid.T) {
				i := anyOf(t)
				core := b.cores[i]
				core.now, core.log.start = now, max(core.log.start, core.r.HighWatermark())
				p := b.session.partitions[keyOf(i)]
				core.step(LogStartRaised{})
				if p != nil { // its start moved before the event
					b.session.MarkReady(p)
				}
			},
			"elect": func(t *rapid.T) {
				i := anyOf(t)
				m := b.cores[i].r.Metadata()
				m.LeaderEpoch++
				m.PartitionEpoch++
				b.cores[i].now = now
				b.step(i, m)
			},
			"follow": func(t *rapid.T) {
				i := anyOf(t)
				following[i] = true
				end := int(b.cores[i].log.end)
				b.follow(i, ident.Offset(rapid.OneOf(rapid.Just(end), rapid.IntRange(0, end+1)).Draw(t, "offset")))
			},
			"leave": func(t *rapid.T) {
				i := anyOf(t)
				delete(following, i)
				b.reader.Drop(i)
			},
			"lose session": func(t *rapid.T) {
				r := b.reader.Next()
				b.reader.Lost(&r)
			},
			"fetch": func(t *rapid.T) {
				b.fetch(now)
				for i := range following {
					full := b.question(b.want[i])
					full.Again = true
					b.cores[i].now = now
					b.cores[i].step(full)
					got, want := b.told[i], b.cores[i].out.ReadResults[0]
					got.Token, want.Token = 0, 0
					if got != want {
						t.Fatalf("partition %d: by its session the follower knows\n%+v, a full fetch says\n%+v", i, got, want)
					}
				}
			},
		})
	})
}

// A session's cost depends on its updates, not on its size.
func TestSessionEvaluatesOnlyUpdatedPartitions(t *testing.T) {
	for _, partitions := range []int{10, 1000, 10_000} {
		b := newSessionBench(partitions, 1, 2)
		now := 100 * second
		for i := range partitions {
			b.follow(i, 0)
		}
		if said := b.fetch(now); len(said) != partitions {
			t.Fatalf("%d partitions: the first answer has %d", partitions, len(said))
		}
		before := b.session.Evaluations
		if said := b.fetch(now); len(said) != 0 || b.session.Evaluations != before {
			t.Fatalf("%d partitions without news: %d answered, %d looked at", partitions, len(said), b.session.Evaluations-before)
		}
		i := partitions / 2
		b.cores[i].records[1] = 1
		b.step(i, Produce{Token: 1, Acks: 1, Timeout: time.Hour})
		if said := b.fetch(now); len(said) != 1 || said[i].Below != 1 || b.session.Evaluations != before+1 {
			t.Fatalf("%d partitions, one with news: %v answered, %d looked at", partitions, said, b.session.Evaluations-before)
		}
	}
}

// KAFKA-9338: even an incremental fetch without partitions fails for a partition whose leader epoch is stale.
func TestSessionChecksLeaderEpochsOnEveryFetch(t *testing.T) {
	b := newSessionBench(3, 1, 2)
	for i := range b.cores {
		b.follow(i, 0)
	}
	b.fetch(100 * second)
	m := b.cores[1].r.Metadata()
	m.LeaderEpoch++
	m.PartitionEpoch++
	b.step(1, m)
	for range 2 { // it fails until the follower changes its fetch
		if said := b.fetch(100 * second); len(said) != 1 || said[1].Code != FencedLeaderEpoch {
			t.Fatalf("%+v", said)
		}
	}
	b.follow(1, 0)
	if said := b.fetch(100 * second); len(said) != 1 || said[1].Code != None {
		t.Fatalf("%+v", said)
	}
}

// KAFKA-15510: an empty response does not change the last fetched epoch in the session.
func TestSessionKeepsTheDivergenceCheck(t *testing.T) {
	b := newSessionBench(1, 1, 2)
	core := b.cores[0]
	core.log.appendTo(5, 10)
	b.want[0] = FetchPosition{Leader: 1, LeaderEpoch: 5, Offset: 10, LastFetchedEpoch: 5}
	b.reader.Want(0, b.want[0])
	for range 3 {
		b.fetch(core.now)
	}
	// Another broker led epoch 6 with a shorter log, and this one follows it before it leads again.
	b.step(0, MetadataChanged{Leader: 2, LeaderEpoch: 6, PartitionEpoch: 21, Replicas: []ident.NodeID{1, 2, 3}, ISR: []ident.NodeID{1, 2}, MinISR: 1})
	core.log.truncate(Truncation{To: 8})
	b.step(0, MetadataChanged{Leader: 1, LeaderEpoch: 7, PartitionEpoch: 22, Replicas: []ident.NodeID{1, 2, 3}, ISR: []ident.NodeID{1, 2}, MinISR: 1})
	if said := b.fetch(core.now); said[0].Code != FencedLeaderEpoch {
		t.Fatalf("%+v", said)
	}
	b.want[0].LeaderEpoch = 7
	b.reader.Want(0, b.want[0])
	for range 2 {
		if said := b.fetch(core.now); said[0].Code != None || said[0].Diverging != (EpochEnd{Epoch: 5, End: 8}) {
			t.Fatalf("%+v", said)
		}
	}
}

// Partitions that had records get their next turn behind all that wait.
func TestSessionServesPartitionsInTurn(t *testing.T) {
	s := NewFetchSession[int](3)
	for i := range 3 {
		p, _ := s.Put(keyOf(i), Fetch{}, 1)
		p.Of = i
	}
	var order []int
	for range 4 { // room for the records of one
		round := s.Take(nil)
		order = append(order, round[0].Of)
		s.Return(round, func(n int) Verdict { return []Verdict{Served, Waiting, Waiting}[n] })
	}
	if !slices.Equal(order, []int{0, 1, 2, 0}) {
		t.Fatalf("served %v", order)
	}
}

// An idle follower in a session sends no Fetch events for a long time, but was caught up until the leader appended.
func TestDelayedSessionFetchKeepsItsFollowerCaughtUp(t *testing.T) {
	b := newSessionBench(1, 1, 2)
	core := b.cores[0]
	start := core.now
	b.follow(0, 0)
	b.fetch(start)
	for at := start; at < start+100*second; at += second / 2 {
		core.now = at
		b.fetch(at)
	}
	if lag := core.r.Followers(core.now)[0].LagTime; lag != 0 {
		t.Fatalf("lag %v", lag)
	}
	core.records[1] = 1
	b.step(0, Produce{Token: 1, Acks: 1, Timeout: time.Hour})
	core.wait(9 * time.Second)
	if core.out.Proposal != nil {
		t.Fatalf("taken out of the ISR %v after the append: %+v", core.now-start, core.out.Proposal)
	}
	core.wait(7 * time.Second)
	if core.out.Proposal == nil || len(core.out.Proposal.ISR) != 1 {
		t.Fatalf("a follower that asks no more stays in the ISR: %+v", core.out.Proposal)
	}
}

// A silent session acknowledges nothing after its last request.
func TestSilentSessionIsCaughtUpUntilItsLastRequest(t *testing.T) {
	b := newSessionBench(1, 1, 2)
	core := b.cores[0]
	b.follow(0, 0)
	b.fetch(core.now)
	core.wait(time.Minute) // idle: it does not lag, whether it fetches or not
	if core.out.Proposal != nil {
		t.Fatal("an idle follower was taken out")
	}
	core.records[1] = 1
	b.step(0, Produce{Token: 1, Acks: 1, Timeout: time.Hour})
	core.wait(6 * time.Second)
	if core.out.Proposal == nil {
		t.Fatal("a follower that was silent for a minute is given another lag time")
	}
}

// A follower that waits in its session joins the ISR after the backoff, without another Fetch event.
func TestFollowerInASessionJoinsAfterARejection(t *testing.T) {
	b := newSessionBench(1, 1, 2)
	core := b.cores[0]
	core.step(MetadataChanged{Leader: 1, LeaderEpoch: 5, PartitionEpoch: 21, Replicas: []ident.NodeID{1, 2, 3}, ISR: []ident.NodeID{1}, MinISR: 1})
	b.follow(0, 0)
	b.fetch(core.now)
	if !core.r.Pending() {
		t.Fatal("no proposal")
	}
	core.reject(IneligibleReplica)
	b.asked = core.now
	core.wait(time.Second)
	if core.out.Proposal == nil || !core.r.Pending() {
		t.Fatal("not proposed again")
	}
	// With a dead session, it does not join, and the deadline does not spin.
	core.reject(IneligibleReplica)
	b.asked = core.now - 100*second
	core.wait(2 * time.Second)
	if core.out.Proposal != nil {
		t.Fatal("a follower that asks no more was proposed")
	}
}

// A fetch counts as progress once per request, however often it is evaluated.
func TestSessionCountsProgressOncePerRequest(t *testing.T) {
	s := NewFetchSession[struct{}](1)
	p, _ := s.Put(keyOf(0), Fetch{Offset: 7}, 1)
	for range 2 {
		s.Begin()
		for _, again := range []bool{false, true, true} {
			round := s.Take(nil)
			if len(round) != 1 || p.NextFetch().Again != again {
				t.Fatalf("%d to be looked at; asked again: %v, want %v", len(round), !again, again)
			}
			s.Return(round, func(int) Verdict { return Waiting })
		}
	}
}

func TestSessionSendsRedirectsAndOmitsForgottenPartitions(t *testing.T) {
	s := NewFetchSession[struct{}](1)
	p, _ := s.Put(keyOf(0), Fetch{Replica: -1}, 1)
	a := ReadResult{HighWatermark: 5, Diverging: NoEpochEnd}
	p.MarkSent(a)
	if p.MustSend(a, false) {
		t.Error("the same is told twice")
	}
	if a.Redirect = true; !p.MustSend(a, false) {
		t.Error("the reader is not sent elsewhere")
	}
	if s.Forget(keyOf(0)) != p || s.Forget(keyOf(0)) != nil {
		t.Error("not forgotten, or twice")
	}
	if s.MarkReady(p); s.Ready() != 0 { // its replica wakes it late
		t.Error("what is forgotten has to be looked at")
	}
}

// A fetch from an earlier broker epoch or position that is delayed late proves nothing about the follower's log.
func TestStaleDelayedFetchIsNotRepeatedImplicitly(t *testing.T) {
	for what, f := range map[string]Fetch{
		"of another position":     {Offset: 0, BrokerEpoch: 102},
		"of another registration": {Offset: 5, BrokerEpoch: 101},
		"":                        {Offset: 5, BrokerEpoch: 102},
	} {
		b := newBench(Config{})
		b.lead(1, 1, 2)
		b.produce(1, 1, 5)
		b.fetch(2, 5)
		f.Token, f.Replica, f.LeaderEpoch, f.LastFetchedEpoch, f.LogStart = 9, 2, 5, -1, -1
		b.step(DelayFetch{Fetch: f, Seen: 5, Reader: &sessionBench{}})
		if stands := b.r.leader.isr.follower(2).waitsInSession(); stands != (what == "") {
			t.Errorf("%q: stands: %v", what, stands)
		}
	}
}

// Otherwise the leader keeps the old values for as long as the partition is idle, and the follower cannot join the ISR.
func TestOvertakenFetchMakesTheFollowerReportAgain(t *testing.T) {
	current := Fetch{Token: 9, Replica: 2, LeaderEpoch: 5, LastFetchedEpoch: -1, Offset: 5, LogStart: 2, BrokerEpoch: 102}
	for what, age := range map[string]func(*Fetch){
		"offset":       func(f *Fetch) { f.Offset-- },
		"log start":    func(f *Fetch) { f.LogStart-- },
		"broker epoch": func(f *Fetch) { f.BrokerEpoch = unknownBrokerEpoch },
	} {
		b := newBench(Config{})
		b.lead(1, 1, 2)
		b.produce(1, 1, 5)
		b.step(current)
		b.step(DelayFetch{Fetch: current, Seen: 5, Reader: &sessionBench{}})
		overtaken := current
		overtaken.Token++
		age(&overtaken)
		if b.step(overtaken); !slices.Contains(b.out.Wake, current.Token) {
			t.Errorf("an older %s leaves the current fetch delayed", what)
		}
		again := current
		again.Again = true
		if b.step(again); !b.out.ReadResults[0].Superseded {
			t.Errorf("an older %s does not supersede the current fetch", what)
		}
	}
}

// A follower of an idle partition sends no further Fetch event, so the leader must keep track of its current session.
func TestIdleFollowerJoinsTheISRWhateverAnAbandonedSessionDoes(t *testing.T) {
	current := Fetch{Token: 9, Replica: 2, LeaderEpoch: 5, LastFetchedEpoch: -1, BrokerEpoch: 102}
	abandoned := current
	abandoned.Token++
	delay := func(f Fetch) Event { return DelayFetch{Fetch: f, Reader: &sessionBench{asked: 100 * second}} }
	for what, events := range map[string][]Event{
		"fetches":                 {abandoned},
		"fetches, waits and ends": {abandoned, delay(abandoned), CancelFetch{Token: abandoned.Token}},
		"waits again and ends":    {delay(abandoned), CancelFetch{Token: abandoned.Token}},
	} {
		t.Run(what, func(t *testing.T) {
			b := newBench(Config{})
			b.step(MetadataChanged{Leader: 1, LeaderEpoch: 5, PartitionEpoch: 20, Replicas: []ident.NodeID{1, 2}, ISR: []ident.NodeID{1}, Recovering: true})
			b.step(current)
			b.step(delay(current))
			for _, event := range events {
				b.step(event)
				if slices.Contains(b.out.Wake, current.Token) {
					b.step(delay(current))
				}
			}
			b.step(AlterPartitionDone{LeaderEpoch: 5, PartitionEpoch: 20, NowLeader: 1, NowLeaderEpoch: 5, NowPartitionEpoch: 21, NowISR: []ident.NodeID{1}})
			b.wantProposal(t, 1, 2)
		})
	}
}

func TestSessionEpochsWrapAround(t *testing.T) {
	for e, want := range map[int32]int32{-1: -1, 0: 1, 1: 2, 1<<31 - 1: 1} {
		if got := NextSessionEpoch(e); got != want {
			t.Errorf("after %d: %d, want %d", e, got, want)
		}
	}
}

// 2 leaders receive the same events, one through sessions and one through full fetches. They must make the same
// decisions about the ISR.
func TestSessionsDoNotChangeISRDecisions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		isr := []ident.NodeID{1, 2}
		if rapid.Bool().Draw(t, "out of sync") {
			isr = []ident.NodeID{1}
		}
		sessions, scans := newSessionBench(1, isr...), newBench(Config{})
		scans.lead(1, isr...)
		core := sessions.cores[0]
		both := func(ev Event) {
			sessions.step(0, ev)
			scans.step(ev)
		}
		at := ident.Offset(0)
		sessions.follow(0, at)
		token := Token(1 << 40)
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				a, b := core.r, scans.r
				if x, y := a.Followers(core.now)[0], b.Followers(scans.now)[0]; x != y {
					t.Fatalf("at %v by its session\n%+v, by a scan\n%+v", core.now, x, y)
				}
				if a.HighWatermark() != b.HighWatermark() || a.Pending() != b.Pending() || !slices.Equal(a.MaximalISR(), b.MaximalISR()) || !slices.Equal(a.Metadata().ISR, b.Metadata().ISR) {
					t.Fatalf("high watermark %d and %d, in flight %v and %v, maximal ISR %v and %v",
						a.HighWatermark(), b.HighWatermark(), a.Pending(), b.Pending(), a.MaximalISR(), b.MaximalISR())
				}
			},
			"request": func(t *rapid.T) {
				sessions.fetch(core.now)
				scans.fetch(2, at)
				if end := core.log.end; at < end && rapid.Bool().Draw(t, "appends it") {
					at = ident.Offset(rapid.IntRange(int(at)+1, int(end)).Draw(t, "to"))
					sessions.follow(0, at)
				}
			},
			"pass": func(t *rapid.T) {
				d := time.Duration(rapid.IntRange(1, 6000).Draw(t, "ms")) * time.Millisecond
				core.wait(d)
				scans.wait(d)
			},
			"append": func(t *rapid.T) {
				token++
				n := rapid.IntRange(1, 3).Draw(t, "records")
				core.records[token], scans.records[token] = n, n
				both(Produce{Token: token, Acks: 1, Timeout: time.Hour})
			},
			"answer": func(t *rapid.T) {
				if core.r.Pending() && scans.r.Pending() {
					core.accept()
					scans.accept()
				}
			},
			"fence": func(t *rapid.T) {
				b := core.cluster[2]
				b.Fenced = !b.Fenced
				core.cluster[2], scans.cluster[2] = b, b
				both(BrokersChanged{})
			},
		})
	})
}
