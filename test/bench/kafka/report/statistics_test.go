package report

import (
	"testing"
	"time"
)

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
