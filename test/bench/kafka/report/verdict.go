package report

import "github.com/highwater-io/highwater/internal/testkit/benchmark"

// A row has regressed if the checkout's best round is worse than the release's worst by more than regressionMargin.
// Without a margin, equal systems would fail 1 in 20 rows of 3 rounds by chance, and 1 in 252 rows of 5.
const (
	regressionMargin = 0.05
	// minJudgedRounds is the least that shows a spread.
	minJudgedRounds = 3
)

// Missed is the verdict. It describes each row that Kafka wins, and each in which Highwater is slower than the release
// beyond the spread of the rounds. A system that did not run fails no row.
func (r Results) Missed() []string {
	var failures benchmark.Failures
	for _, c := range r.comparisons() {
		failures.Check(!c.kafkaWins(), "%s: Kafka wins, ratio %s", c.title, formatSpread(c.ratios[Kafka]))
		failures.Check(!c.regressed(), "%s: slower than the release, ratio %s", c.title, formatSpread(c.ratios[Release]))
	}
	return failures
}

func (c comparison) kafkaWins() bool {
	ratio := c.ratios[Kafka]
	if c.metric.higherIsBetter {
		return ratio.Rounds > 0 && ratio.Median < 1
	}
	return ratio.Median > 1
}

// judged reports whether the row can regress. Memory cannot: it grows with features, and is no measure of speed.
func (c comparison) judged() bool {
	return !c.metric.memory && c.ratios[Release].Rounds >= minJudgedRounds
}

func (c comparison) regressed() bool {
	higher, lower := c.values[Highwater], c.values[Release]
	if c.metric.higherIsBetter {
		higher, lower = lower, higher
	}
	return c.judged() && higher.Min > lower.Max*(1+regressionMargin)
}
