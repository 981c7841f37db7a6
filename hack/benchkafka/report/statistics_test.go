package report

import (
	"slices"
	"testing"
	"time"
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
	if got, want := *spreadOf([]float64{9, 1, 2}), (spread{2, 1, 9}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := *spreadOf([]float64{9, 1, 2, 4}), (spread{3, 1, 9}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := spreadOf(nil); got != nil {
		t.Errorf("got %v for no values", got)
	}
}

func TestRatiosPairRoundsAndSkipZeroDivisors(t *testing.T) {
	if got, want := ratios([]float64{1, 6, 5, 7}, []float64{2, 3, 0}), []float64{0.5, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestStable(t *testing.T) {
	for name, c := range map[string]struct {
		cpu      []time.Duration
		compiler time.Duration
		want     bool
	}{
		"too few rounds":         {[]time.Duration{100, 100}, 0, false},
		"early rounds drop out":  {[]time.Duration{900, 109, 100, 91}, 0, true},
		"still falling":          {[]time.Duration{111, 100, 100}, 0, false},
		"a late drop":            {[]time.Duration{100, 100, 89}, 0, false},
		"even, but compiling":    {[]time.Duration{100, 100, 100}, 6, false},
		"even, little compiling": {[]time.Duration{100, 100, 100}, 5, true},
	} {
		var warmup []Sample
		for _, cpu := range c.cpu {
			warmup = append(warmup, Sample{Records: 1, CPU: cpu, CompilerCPU: c.compiler})
		}
		if got := Stable(warmup); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
