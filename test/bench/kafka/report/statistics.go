package report

import (
	"cmp"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// Quantile returns the smallest value that at least the fraction q of the values do not exceed. There must be a value.
func Quantile[T cmp.Ordered](values []T, q float64) T { return benchmark.Quantile(values, q) }

// The rule that ends a warm-up.
const (
	stableRounds        = 3
	stableTolerance     = 0.10
	stableCompilerShare = 0.05
)

// Stable reports whether a warm-up is complete: the CPU per record of the last 3 rounds is within 10% of their median,
// and a JIT compiler used at most 5% of the last round's CPU. The second condition catches a slow, even decline.
func Stable(warmup []Sample) bool {
	if len(warmup) < stableRounds {
		return false
	}
	cost := benchmark.SpreadOf(benchmark.Each(warmup[len(warmup)-stableRounds:], Sample.cpuPerRecord))
	return max(cost.Max-cost.Median, cost.Median-cost.Min) <= stableTolerance*cost.Median &&
		warmup[len(warmup)-1].compilerShare() <= stableCompilerShare
}
