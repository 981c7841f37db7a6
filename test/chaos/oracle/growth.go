package oracle

import (
	"slices"
	"time"
)

const (
	// MinSpan is the shortest series that Judge decides on.
	MinSpan = 10 * time.Minute
	// minSamples is the fewest samples from which a median counts.
	minSamples = 10
)

// GrowthSample is one measurement. At is the time since any fixed instant.
type GrowthSample struct {
	At    time.Duration
	Value float64
}

// Allowance is the growth that counts as noise: Absolute, plus the Relative part of the first median.
type Allowance struct{ Absolute, Relative float64 }

// GrowthVerdict classifies a series.
type GrowthVerdict string

// The verdicts.
const (
	Level    GrowthVerdict = "level"
	Grows    GrowthVerdict = "GROWS"
	TooShort GrowthVerdict = "too short"
)

// GrowthResult is a verdict and the figures behind it.
type GrowthResult struct {
	Verdict GrowthVerdict
	Span    time.Duration
	// Medians are those of the second, third and last quarter of the span.
	Medians [3]float64
	Allowed float64
	// DetectsPerHour is the rate above which a steady leak grows, apart from noise. It is 0 if the series is too short.
	DetectsPerHour float64
}

// JudgeGrowth decides on samples in order of time. It ignores the first quarter of their span as warm-up, and compares the
// medians of the other three, which spikes, dips and a sawtooth do not move.
//
// A series grows if it rises by more than half the allowance in both steps, which a single step to a new level does not.
// It also grows if the last step alone exceeds twice the allowance, because nothing shows that this rise has ended.
func JudgeGrowth(samples []GrowthSample, allowance Allowance) GrowthResult {
	r := GrowthResult{Verdict: TooShort}
	if len(samples) < 2 {
		return r
	}
	r.Span = samples[len(samples)-1].At - samples[0].At
	var quarters [4][]float64
	for _, s := range samples {
		i := 4 * (s.At - samples[0].At) / (r.Span + 1)
		quarters[i] = append(quarters[i], s.Value)
	}
	enough := r.Span >= MinSpan
	for i, values := range quarters[1:] {
		enough = enough && len(values) >= minSamples
		if slices.Sort(values); len(values) > 0 {
			r.Medians[i] = values[len(values)/2]
		}
	}
	r.Allowed = allowance.Absolute + allowance.Relative*r.Medians[0]
	if !enough {
		return r
	}
	r.Verdict, r.DetectsPerHour = Level, (r.Allowed/2)/(r.Span.Hours()/4)
	if first, second := r.Medians[1]-r.Medians[0], r.Medians[2]-r.Medians[1]; min(first, second) > r.Allowed/2 || second > 2*r.Allowed {
		r.Verdict = Grows
	}
	return r
}

// maxSamples bounds a Series.
const maxSamples = 1024

// Series collects evenly spaced samples in bounded memory: whenever it is full, it halves its resolution.
type Series struct {
	Samples  []GrowthSample
	offered  int
	halvings int
}

// Add offers the next sample.
func (s *Series) Add(sample GrowthSample) {
	if s.offered%(1<<s.halvings) == 0 {
		s.Samples = append(s.Samples, sample)
	}
	s.offered++
	if len(s.Samples) == maxSamples {
		for i := range maxSamples / 2 {
			s.Samples[i] = s.Samples[2*i]
		}
		s.Samples, s.halvings = s.Samples[:maxSamples/2], s.halvings+1
	}
}
