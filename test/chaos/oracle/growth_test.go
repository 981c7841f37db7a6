package oracle

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

var allowance = Allowance{Absolute: 10, Relative: 0.1} // 20 at the level of 100

// measure samples a function of minutes every 5 s, with noise of up to 15 in either direction.
func measure(span time.Duration, seed uint64, f func(minute float64) float64) []GrowthSample {
	random := rand.New(rand.NewPCG(seed, 0))
	var s Series
	for at := time.Duration(0); at <= span; at += 5 * time.Second {
		s.Add(GrowthSample{time.Hour + at, f(at.Minutes()) + 30*(random.Float64()-0.5)})
	}
	return s.Samples
}

func when(condition bool, value float64) float64 {
	if condition {
		return value
	}
	return 0
}

func TestLeaksGrowAndNoiseIsLevel(t *testing.T) {
	for _, c := range []struct {
		name string
		want GrowthVerdict
		f    func(minute float64) float64
	}{
		{"noise", Level, func(float64) float64 { return 100 }},
		{"sawtooth", Level, func(m float64) float64 { return 100 + 200*math.Mod(m, 1.3) }},
		{"slow sawtooth", Level, func(m float64) float64 { return 100 + 2*math.Mod(m, 11) }},
		{"warm-up", Level, func(m float64) float64 { return 100 * (1 - math.Exp(-m/3)) }},
		{"one step", Level, func(m float64) float64 { return 100 + when(m > 12, 60) }},
		{"spikes at the end", Level, func(m float64) float64 { return 100 + when(m > 22.5, 1000) }},
		{"decline", Level, func(m float64) float64 { return 300 - 5*m }},
		{"leak", Grows, func(m float64) float64 { return 100 + 3*m }},
		{"leak under a sawtooth", Grows, func(m float64) float64 { return 100 + 5*m + 50*math.Mod(m, 1.3) }},
		{"leak with each fault", Grows, func(m float64) float64 { return 100 + 10*math.Floor(m/2) }},
		{"leak with dips", Grows, func(m float64) float64 { return when(math.Mod(m, 3) > 0.5, 100+4*m) }},
		{"late leak", Grows, func(m float64) float64 { return 100 + when(m > 17, 20*(m-17)) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range uint64(100) {
				if got := JudgeGrowth(measure(24*time.Minute, seed, c.f), allowance); got.Verdict != c.want {
					t.Fatalf("seed %d: got %+v, want %s", seed, got, c.want)
				}
			}
		})
	}
}

func TestALeakGrowsFromTheReportedRateOn(t *testing.T) {
	judge := func(perHour float64) GrowthResult {
		var samples []GrowthSample
		for at := time.Duration(0); at <= 20*time.Minute; at += 5 * time.Second {
			samples = append(samples, GrowthSample{at, 100 + perHour*at.Hours()})
		}
		return JudgeGrowth(samples, Allowance{Absolute: 10})
	}
	rate := judge(0).DetectsPerHour
	if below, above := judge(0.95*rate), judge(1.05*rate); below.Verdict != Level || above.Verdict != Grows {
		t.Errorf("around %v per hour: got %+v and %+v", rate, below, above)
	}
}

func TestTooFewSamplesAreNeverLevel(t *testing.T) {
	flat := func(float64) float64 { return 100 }
	long := measure(time.Hour, 1, flat)
	for name, samples := range map[string][]GrowthSample{
		"none":            nil,
		"one":             long[:1],
		"short":           measure(MinSpan-5*time.Second, 1, flat),
		"long with a gap": append(long[:100:100], long[len(long)-100:]...),
	} {
		if got := JudgeGrowth(samples, allowance); got.Verdict != TooShort {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestADayFitsInASeriesAndShowsASlowLeak(t *testing.T) {
	samples := measure(24*time.Hour, 1, func(m float64) float64 { return 100 + m/20 })
	got := JudgeGrowth(samples, allowance)
	if len(samples) > maxSamples || got.Span < 23*time.Hour+55*time.Minute || got.Verdict != Grows {
		t.Errorf("%d samples: %+v", len(samples), got)
	}
}
