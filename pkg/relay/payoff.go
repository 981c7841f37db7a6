package relay

import "github.com/highwater-io/highwater/pkg/ident"

const (
	// maxSmallRounds in succession take at least 1 s, and begin a pause.
	maxSmallRounds = 10
	// graceRounds after a round that pays do not count, so that the gaps between bursts begin no pause.
	graceRounds = 90
)

// MinRoundBytes returns the total size from which a round's responses are relayed. At AWS's list prices, the upload costs as
// much as 250 KB between zones, and the download of each response as much as 20 KB.
func MinRoundBytes(responses int) int { return (280 + 20*responses) << 10 }

// Payoff pauses a leader's rounds while they are too small to be relayed, because they would only delay its producers.
//
// The direct rate cannot tell when to resume: a producer with small batches is fast until it has to wait for rounds. The
// leader therefore tries rounds again after each pause of a [Breaker]. The zero value allows rounds.
type Payoff struct {
	grace, small int
	breaker      Breaker
}

// Allows reports whether to respond in rounds.
func (p *Payoff) Allows(now ident.Instant) bool { return p.breaker.Allows(now) }

// Round records a round whose responses have that many bytes in total, and reports whether relaying it saves money.
func (p *Payoff) Round(now ident.Instant, bytes, responses int) (pays bool) {
	switch {
	case bytes >= MinRoundBytes(responses):
		*p = Payoff{grace: graceRounds}
		return true
	case responses == 0:
	case p.grace > 0:
		p.grace--
	default:
		if p.small++; p.small == maxSmallRounds {
			p.small = 0
			p.breaker.Failed(now, now)
		}
	}
	return false
}
