package relay

import "github.com/highwater-io/highwater/pkg/ident"

const (
	// maxSmallRounds take at least 1 s, and begin a pause.
	maxSmallRounds = 10
	// maxCreditBytes last for about 3 s of a producer that the rounds throttle.
	maxCreditBytes = 4 << 20
)

// MinRoundBytes returns the total size from which a round's responses are relayed. At AWS's list prices, the upload costs as
// much as 250 KB between zones, and the download of each response as much as 20 KB.
func MinRoundBytes(responses int) int { return (280 + 20*responses) << 10 }

// Payoff pauses a leader's rounds while most of their bytes are in rounds too small to be relayed, because those only delay
// its producers.
//
// The direct rate cannot tell when to resume: a producer with small batches is fast until it has to wait for rounds. The
// leader therefore tries rounds again after each pause of a [Breaker]. The zero value allows rounds.
type Payoff struct {
	// credit is what relayed rounds have carried beyond the small ones. It covers the gaps between bursts.
	credit int
	// small counts the small rounds that no credit has covered.
	small   int
	breaker Breaker
}

// Allows reports whether to respond in rounds.
func (p *Payoff) Allows(now ident.Instant) bool { return p.breaker.Allows(now) }

// Round records a round whose responses have that many bytes in total, and reports whether relaying it saves money.
func (p *Payoff) Round(now ident.Instant, bytes, responses int) (pays bool) {
	switch {
	case bytes >= MinRoundBytes(responses):
		p.credit = min(p.credit+bytes, maxCreditBytes)
		return true
	case bytes <= p.credit:
		p.credit -= bytes
	case p.small+1 < maxSmallRounds:
		p.small++
	default:
		p.credit, p.small = 0, 0
		p.breaker.Failed(now, now)
	}
	return false
}
