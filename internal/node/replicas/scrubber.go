package replicas

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
)

// scrubber verifies the checksums of all replicas' segments, to find corruption in records that no client
// reads. A full scan takes one --scrub-interval. Segments in which a read has found an error are checked immediately.
type scrubber struct {
	env      *host.Env
	hosted   *hostedReplicas
	scrubbed prometheus.Counter

	// reading is held by the loop that is reading. A log allows one scrub at a time, so the other loop waits here
	// instead of skipping that log or retrying.
	reading sync.Mutex

	mu       sync.Mutex
	suspects []*Replica
	kick     chan struct{}
}

const (
	scrubStepBytes = 1 << 20   // between two pauses
	scrubMinRate   = 256 << 10 // bytes per second
)

func newScrubber(env *host.Env, hosted *hostedReplicas, scrubbed prometheus.Counter) *scrubber {
	return &scrubber{env: env, hosted: hosted, scrubbed: scrubbed, kick: make(chan struct{}, 1)}
}

// want requests an immediate check of a replica's suspect segments. The replica's mutex is held.
func (s *scrubber) want(r *Replica) {
	s.mu.Lock()
	if !slices.Contains(s.suspects, r) {
		s.suspects = append(s.suspects, r)
	}
	s.mu.Unlock()
	loop.Wake(s.kick)
}

func (s *scrubber) nextSuspect() *Replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.suspects) == 0 {
		return nil
	}
	r := s.suspects[0]
	s.suspects = s.suspects[1:]
	return r
}

// suspectLoop checks the suspect segments, without a rate limit. A replica that has more of them queues itself again after
// each step, so the verification of a large log does not delay the repair of another.
func (s *scrubber) suspectLoop(ctx context.Context) {
	for {
		for r := s.nextSuspect(); r != nil && ctx.Err() == nil; r = s.nextSuspect() {
			if r.suspects() {
				s.step(r)
			}
		}
		if !loop.Wait(ctx, s.kick) {
			return
		}
	}
}

// run scans repeatedly, starting immediately. Each scan begins one interval after the previous one began, or when that
// one ends.
func (s *scrubber) run(ctx context.Context) {
	interval := s.env.Config.ScrubInterval
	for interval > 0 {
		next := time.Now().Add(interval)
		s.pass(ctx, interval)
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(next)):
		}
	}
}

// pass checks all replicas once, spread over 90% of the interval.
func (s *scrubber) pass(ctx context.Context, interval time.Duration) {
	var replicas []*Replica
	total := int64(0)
	s.hosted.each(func(r *Replica) {
		replicas = append(replicas, r)
		total += r.partition.Log().Size()
	})
	slices.SortFunc(replicas, func(x, y *Replica) int { return x.id.Compare(y.id) })
	rate := max(float64(total)/(0.9*interval.Seconds()), scrubMinRate)
	began := time.Now()
	read := int64(0)
	for _, r := range replicas {
		for {
			n := s.step(r)
			if n < 0 {
				break
			}
			read += n
			due := began.Add(time.Duration(float64(read) / rate * float64(time.Second)))
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Until(due)):
			}
		}
	}
	s.env.Logger.Info("verified the checksums of all segments",
		"replicas", len(replicas), "bytes", read, "took", time.Since(began).Round(time.Second))
}

// step checks the next piece of a replica's log and returns its size, or -1 if nothing is left.
func (s *scrubber) step(r *Replica) int64 {
	s.reading.Lock()
	defer s.reading.Unlock()
	var scrub *log.Scrub
	r.do(func(_ ident.Instant, p *exec.Partition) { scrub = p.Scrubber().Begin(scrubStepBytes) })
	if scrub == nil {
		return -1
	}
	err := scrub.Run()
	s.scrubbed.Add(float64(scrub.Bytes))
	// The scrub holds a file, which must be released even if the replica was closed meanwhile.
	r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { p.Scrubber().End(now, scrub, err) })
	return scrub.Bytes
}

func (r *Replica) suspects() (yes bool) {
	return r.do(func(_ ident.Instant, p *exec.Partition) { yes = p.Log().Suspects() }) && yes
}
