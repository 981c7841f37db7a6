package report

import (
	"cmp"
	"math"
	"slices"
)

// Quantile returns the smallest value that at least the fraction q of the values do not exceed. There must be a value.
func Quantile[T cmp.Ordered](values []T, q float64) T {
	rank := int(math.Ceil(q * float64(len(values))))
	return slices.Sorted(slices.Values(values))[max(rank, 1)-1]
}

// spread summarizes the rounds of one figure.
type spread struct{ median, min, max float64 }

// spreadOf returns nil for no values.
func spreadOf(values []float64) *spread {
	if len(values) == 0 {
		return nil
	}
	sorted := slices.Sorted(slices.Values(values))
	last := len(sorted) - 1
	return &spread{median: (sorted[last/2] + sorted[(last+1)/2]) / 2, min: sorted[0], max: sorted[last]}
}

// ratios divides the values of the same round. A round whose divisor is 0 has no ratio.
func ratios(dividends, divisors []float64) []float64 {
	var quotients []float64
	for i := range min(len(dividends), len(divisors)) {
		if divisors[i] > 0 {
			quotients = append(quotients, dividends[i]/divisors[i])
		}
	}
	return quotients
}

func each(samples []Sample, value func(Sample) float64) []float64 {
	var values []float64
	for _, s := range samples {
		values = append(values, value(s))
	}
	return values
}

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
	cost := spreadOf(each(warmup[len(warmup)-stableRounds:], Sample.cpuPerRecord))
	return max(cost.max-cost.median, cost.median-cost.min) <= stableTolerance*cost.median &&
		warmup[len(warmup)-1].compilerShare() <= stableCompilerShare
}
