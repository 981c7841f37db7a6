package relaying

import (
	"context"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/relay"
)

// rounds schedules a broker's rounds. Its timer runs only while a fetch waits.
type rounds struct {
	mu      sync.Mutex
	waiting []func(*Round)
	timer   *time.Timer
	next    time.Time // the earliest start of the next round
	payoff  relay.Payoff
}

func (r *rounds) allowed(now ident.Instant) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.payoff.Allows(now)
}

// pays records a complete round, and reports whether to relay it.
func (r *rounds) pays(now ident.Instant, responses []Response) bool {
	bytes := 0
	for _, response := range responses {
		bytes += response.Bytes
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.payoff.Round(now, bytes, len(responses))
}

// AwaitRound calls join once, when the next round begins. join must not block, and must have Round.Leave called.
func (s *Service) AwaitRound(join func(*Round)) {
	r := &s.rounds
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = append(r.waiting, join)
	if r.timer == nil {
		r.timer = time.AfterFunc(time.Until(r.next), s.runRound)
	}
}

// StartRoundEarly begins the next round early, after a size limit has kept records out of a response.
func (s *Service) StartRoundEarly() {
	r := &s.rounds
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next = time.Now().Add(relay.BacklogInterval)
	if r.timer != nil && r.timer.Stop() {
		r.timer.Reset(relay.BacklogInterval)
	}
}

// begin returns the fetches of the round that begins now.
func (r *rounds) begin() (waiting []func(*Round)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	waiting, r.waiting = r.waiting, nil
	r.timer, r.next = nil, time.Now().Add(relay.Interval)
	return waiting
}

// Round collects the responses that share an object.
type Round struct {
	members sync.WaitGroup

	mu        sync.Mutex
	responses []Response
}

// Response is a Fetch response that has records.
type Response struct {
	Result *wire.FetchResult
	Bytes  int
	// Send is called once. If relayed is set, Result then has a reference in place of its records.
	Send func(relayed bool)
}

// Add takes over a response of a member.
func (r *Round) Add(response Response) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.responses = append(r.responses, response)
}

// Leave ends a member's part in the round. r may be nil.
func (r *Round) Leave() {
	if r != nil {
		r.members.Done()
	}
}

// runRound lets the waiting fetches read their records, and sends their responses. Rounds overlap while they upload.
func (s *Service) runRound() {
	round := new(Round)
	for _, join := range s.rounds.begin() {
		round.members.Add(1)
		join(round)
	}
	round.members.Wait()
	relayed := s.rounds.pays(s.o.Clock.Now(), round.responses) && s.Uploads()
	if !relayed || !s.uploading.Go(func() { round.send(s.upload(round.responses)) }) {
		round.send(false)
	}
}

func (r *Round) send(relayed bool) {
	for _, response := range r.responses {
		response.Send(relayed)
	}
}

func (s *Service) nextKey() string {
	return relay.Key(s.o.NodeID, s.o.Clock.WallMillis(), s.sequence.Add(1))
}

// upload replaces the records of responses with references to a new object. If it returns false, they are unchanged.
func (s *Service) upload(responses []Response) bool {
	o := object{key: s.nextKey()}
	for _, response := range responses {
		if o.add(response.Result) != nil {
			return false // The log is truncated or its disk fails, which the direct response handles.
		}
	}
	defer s.uploaded.Store(true) // A sweep during the upload can miss the object.
	request := s.newRequest(&s.uploads, o.layout.Size())
	defer request.cancel()
	err := request.run(func(ctx context.Context) error { return s.o.Store.Put(ctx, o.key, &o.content, o.layout.Size()) })
	if err == nil {
		o.replaceRecords()
		// Followers measure the whole delay, but their probes would not show that only this broker's uploads are slow.
		s.govern(&s.uploads, func(g *relay.Governor) { g.Delivered(s.o.NodeID, request.began, s.o.Clock.Now()) })
	}
	return err == nil
}
