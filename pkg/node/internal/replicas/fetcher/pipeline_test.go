package fetcher

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/node/internal/fetchtag"
)

func TestASaturatedPathKeepsTwoRequestsInFlight(t *testing.T) {
	const roundTrip, large = 10 * time.Millisecond, 1 << 20
	for name, c := range map[string]struct {
		took               time.Duration
		bytes, inFlight    int
		backlog            bool
		sendsAhead, drains bool
	}{
		"a fast path":          {took: 2 * roundTrip, bytes: large, inFlight: 9, backlog: true, sendsAhead: true},
		"a pause of a process": {took: time.Second, bytes: 100, inFlight: 9, backlog: true, sendsAhead: true},
		"a queue":              {took: time.Second, bytes: large, inFlight: 2, backlog: true, drains: true},
		"a drained queue":      {took: time.Second, bytes: large, inFlight: 1, backlog: true, sendsAhead: true},
		"the end of a burst":   {took: time.Second, bytes: large, inFlight: 9},
	} {
		p := pipeline{window: 10}
		p.roundTrip.Observe(roundTrip)
		resp := kmsg.NewPtrFetchResponse()
		fetchtag.SetHeld(&resp.UnknownTags, 0)
		if c.backlog {
			fetchtag.SetBacklog(&resp.UnknownTags)
		}
		p.observe(resp, c.took, c.bytes)
		if sendsAhead, drains := p.sendsAhead(c.inFlight), p.drains(c.inFlight); sendsAhead != c.sendsAhead || drains != c.drains {
			t.Errorf("%s: sendsAhead is %t and drains is %t", name, sendsAhead, drains)
		}
	}
}
