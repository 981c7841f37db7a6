package benchmark

import (
	"fmt"
	"slices"
	"testing"
)

func TestQuantileIsTheNearestRank(t *testing.T) {
	var hundred []int
	for i := range 100 {
		hundred = append(hundred, 100-i)
	}
	for q, want := range map[float64]int{0: 1, 0.5: 50, 0.99: 99, 0.991: 100, 1: 100} {
		if got := Quantile(hundred, q); got != want {
			t.Errorf("quantile %v is %d, want %d", q, got, want)
		}
	}
}

func TestSpread(t *testing.T) {
	if got, want := SpreadOf([]float64{9, 1, 2}), (Spread{3, 2, 1, 9}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := SpreadOf([]float64{9, 1, 2, 4}), (Spread{4, 3, 1, 9}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := SpreadOf(nil); got.Rounds != 0 {
		t.Errorf("got %v for no values", got)
	}
}

func TestRatiosPairRoundsAndSkipZeroDivisors(t *testing.T) {
	if got, want := Ratios([]float64{1, 6, 5, 7}, []float64{2, 3, 0}), []float64{0.5, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTurnsAlternateAndKeepEachSystemsSamples(t *testing.T) {
	turn := 0
	samples, err := InTurns(3, []string{"a", "b"}, func(_ int, system string) (string, error) {
		turn++
		return fmt.Sprint(system, turn), nil
	})
	if got, want := fmt.Sprint(samples), "[[a1 a4 a5] [b2 b3 b6]]"; got != want || err != nil {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
