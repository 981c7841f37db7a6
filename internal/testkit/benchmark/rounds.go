package benchmark

import (
	"cmp"
	"math"
	"slices"
)

// InTurns measures every system once per round, and returns the samples by system and round. Every other round runs in
// reverse order, so that a drift in the machine's speed favors no system. It stops at the first error.
func InTurns[T, S any](rounds int, systems []T, measure func(round int, system T) (S, error)) ([][]S, error) {
	samples := make([][]S, len(systems))
	for round := range rounds {
		order := slices.All(systems)
		if round%2 == 1 {
			order = slices.Backward(systems)
		}
		for i, system := range order {
			sample, err := measure(round, system)
			if err != nil {
				return nil, err
			}
			samples[i] = append(samples[i], sample)
		}
	}
	return samples, nil
}

// Each returns one figure of each sample.
func Each[S any](samples []S, figure func(S) float64) []float64 {
	var values []float64
	for _, s := range samples {
		values = append(values, figure(s))
	}
	return values
}

// Ratios divides the values of the same round. A round whose divisor is 0 has no ratio.
func Ratios(dividends, divisors []float64) []float64 {
	var quotients []float64
	for i := range min(len(dividends), len(divisors)) {
		if divisors[i] > 0 {
			quotients = append(quotients, dividends[i]/divisors[i])
		}
	}
	return quotients
}

// Spread summarizes the rounds of one figure. It is the zero value if there are none.
type Spread struct {
	Rounds           int
	Median, Min, Max float64
}

// SpreadOf summarizes one value per round.
func SpreadOf(values []float64) Spread {
	if len(values) == 0 {
		return Spread{}
	}
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	return Spread{Rounds: n, Median: (sorted[(n-1)/2] + sorted[n/2]) / 2, Min: sorted[0], Max: sorted[n-1]}
}

// Median returns the middle value, or the mean of the 2 middle ones.
func Median(values []float64) float64 { return SpreadOf(values).Median }

// Quantile returns the smallest value that at least the fraction q of the values do not exceed. There must be a value.
func Quantile[T cmp.Ordered](values []T, q float64) T {
	rank := int(math.Ceil(q * float64(len(values))))
	return slices.Sorted(slices.Values(values))[max(rank, 1)-1]
}
