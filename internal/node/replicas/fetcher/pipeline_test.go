package fetcher

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
)

const roundTrip, large = 10 * time.Millisecond, 1 << 20

// pipelineTest is a pipelined session with its own clock.
type pipelineTest struct {
	pipeline
	now time.Time
}

func newPipelineTest() *pipelineTest {
	p := &pipelineTest{pipeline: pipeline{window: 10}, now: time.Unix(1000, 0)}
	for range 4 {
		p.respond(roundTrip, 0, false)
	}
	return p
}

// respond completes a request that is sent now. One without records despite a backlog is a probe.
func (p *pipelineTest) respond(took time.Duration, bytes int, backlog bool) (keepsSession bool) {
	resp := kmsg.NewPtrFetchResponse()
	fetchstream.SetHeld(&resp.UnknownTags, 0)
	if backlog {
		fetchstream.SetBacklog(&resp.UnknownTags)
	}
	flight := &fetchFlight{sent: p.now, probe: bytes == 0 && backlog}
	p.now = p.now.Add(took)
	return p.observe(flight, resp, took, bytes)
}

func TestASaturatedPathKeepsTwoRequestsInFlight(t *testing.T) {
	const slow = 10 * roundTrip
	for name, c := range map[string]struct {
		took, silence      time.Duration
		bytes, inFlight    int
		afterBulk, backlog bool
		sendsAhead, drains bool
	}{
		"a fast path":          {took: 2 * roundTrip, bytes: large, inFlight: 9, backlog: true, sendsAhead: true},
		"a pause of a process": {took: slow, bytes: 100, inFlight: 9, backlog: true, sendsAhead: true},
		"a queue":              {took: slow, bytes: large, inFlight: 2, backlog: true, drains: true},
		"a drained queue":      {took: slow, bytes: large, inFlight: 1, backlog: true, sendsAhead: true},
		"the end of a burst":   {took: slow, bytes: large, inFlight: 9},
		"the end of a segment": {took: slow, bytes: 100, inFlight: 2, afterBulk: true, backlog: true, drains: true},
		"after a burst":        {took: slow, bytes: 100, inFlight: 2, afterBulk: true, sendsAhead: true},
		"a leader's throttle":  {took: slow, bytes: large, inFlight: 2, backlog: true, silence: slow},
	} {
		p := newPipelineTest()
		if c.afterBulk {
			p.respond(slow, large, true)
		}
		p.respond(c.took, c.bytes, c.backlog)
		sendsAhead, drains := p.sendsAhead(c.inFlight), p.drains(p.now.Add(c.silence), c.inFlight)
		if sendsAhead != c.sendsAhead || drains != c.drains {
			t.Errorf("%s: sendsAhead is %t and drains is %t", name, sendsAhead, drains)
		}
	}
}

func TestProbesDistinguishASaturatedPathFromALongerOne(t *testing.T) {
	const slow = 10 * roundTrip
	for emptyTakes, saturated := range map[time.Duration]bool{roundTrip: true, slow: false} {
		p, probes := newPipelineTest(), 0
		for end := p.now.Add(25 * time.Second); p.now.Before(end); p.respond(slow, large, true) {
			if !p.needsProbe(p.now) {
				continue
			}
			if probes++; !p.drains(p.now, 1) {
				t.Fatal("the probe would wait behind a response")
			}
			if !p.respond(emptyTakes, 0, true) || p.sendsAhead(2) || !p.sendsAhead(1) {
				t.Fatalf("the probe has changed the session: %+v", p.pipeline)
			}
		}
		if p.saturated != saturated || probes > 12 {
			t.Errorf("probes of %s: saturated is %t after %d", emptyTakes, p.saturated, probes)
		}
	}
}

func TestAShortPathThatGetsLongDuringBulkBeginsToPipeline(t *testing.T) {
	p := &pipelineTest{pipeline: pipeline{window: 1}, now: time.Unix(1000, 0)}
	p.respond(roundTrip/100, 0, false)
	for end := p.now.Add(25 * time.Second); p.now.Before(end); {
		bytes := large
		if p.needsProbe(p.now) {
			bytes = 0
		}
		if !p.respond(roundTrip, bytes, bytes == 0) {
			return
		}
	}
	t.Errorf("the session continues with %+v", p.pipeline)
}
