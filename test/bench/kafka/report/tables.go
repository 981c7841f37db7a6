package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

var systemTitles = map[System]string{Highwater: "Highwater", Release: "Release", Kafka: "Kafka", Floor: "Floor"}

// Markdown returns the tables and verdicts.
func (r Results) Markdown() string { return r.Comparison() + r.Diagnostics() }

// Comparison is the part of Markdown with the results.
func (r Results) Comparison() string {
	text := strings.TrimSpace(r.Measured+" "+r.Peer) + "\n\n" + r.comparisonTable()
	if !slices.ContainsFunc(r.comparisons(), comparison.judged) {
		text += fmt.Sprintf("This run has no check for regressions, which needs %d rounds with a release.\n\n",
			minJudgedRounds)
	}
	failures := benchmark.Failures(r.Missed())
	return text + failures.Markdown()
}

// Diagnostics is the part of Markdown that explains the results: the work per record and the conditions of the run.
func (r Results) Diagnostics() string { return r.countTable() + r.conditions() }

func (r Results) comparisonTable() string {
	table := benchmark.Table{Columns: []string{"Measurement", "Highwater", "Kafka", "Ratio (min–max)"}}
	hasFloor := slices.ContainsFunc(r.comparisons(), func(c comparison) bool { return c.values[Floor].Rounds > 0 })
	if hasFloor {
		table.Columns = append(table.Columns, "Floor", "Ratio to floor")
	}
	if r.Release != "" {
		table.Columns = append(table.Columns, r.Release, "Ratio to "+r.Release)
	}
	for _, c := range r.comparisons() {
		value := func(system System) string { return median(c.values[system], c.metric.format) }
		cells := []string{c.title, value(Highwater), value(Kafka), formatSpread(c.ratios[Kafka])}
		if hasFloor {
			cells = append(cells, value(Floor), median(c.ratios[Floor], formatRatio))
		}
		cells = append(cells, value(Release), formatSpread(c.ratios[Release]))
		table.Add(cells[:len(table.Columns)]...)
	}
	return table.String()
}

func median(s benchmark.Spread, format func(float64) string) string {
	if s.Rounds == 0 {
		return ""
	}
	return format(s.Median)
}

func formatSpread(ratio benchmark.Spread) string {
	if ratio.Rounds == 0 {
		return ""
	}
	return fmt.Sprintf("%s (%s–%s)", formatRatio(ratio.Median), formatRatio(ratio.Min), formatRatio(ratio.Max))
}

// countTable shows what the servers do per record in the workloads that have a counted round.
func (r Results) countTable() string {
	table := benchmark.Table{Columns: []string{"Per record, 3 nodes together", "Produce requests", "Replica fetches", "System calls", "Context switches"}}
	var source string
	for _, name := range slices.Sorted(maps.Keys(r.Workloads)) {
		for _, system := range Systems() {
			if s := r.Workloads[name][system].Counted; s != nil {
				source = s.SyscallSource
				var fetches string
				if s.ReplicaFetches > 0 {
					fetches = fmt.Sprintf("%.2f", s.perRecord(s.ReplicaFetches))
				}
				table.Add(fmt.Sprintf("`%s`, %s", name, systemTitles[system]), fmt.Sprintf("%.2f", s.perRecord(s.Requests)), fetches,
					fmt.Sprintf("%.1f", s.perRecord(s.Syscalls)), fmt.Sprintf("%.1f", s.perRecord(s.Switches)))
			}
		}
	}
	if len(table.Rows) == 0 {
		return ""
	}
	return table.String() + fmt.Sprintf("System calls counted: %s.\n\n", source)
}

// conditions reports how far the systems were warmed up, and how much the idle ones disturbed the measured one.
func (r Results) conditions() string {
	var sentences []string
	for _, system := range []System{Highwater, Release, Kafka} {
		if sentence := r.warmup(system); sentence != "" {
			sentences = append(sentences, sentence)
		}
	}
	var idle []float64
	for _, workload := range r.Workloads {
		for _, series := range workload {
			for _, s := range series.Rounds {
				if s.IdleCPU > 0 {
					idle = append(idle, float64(s.IdleCPU)/float64(s.Elapsed))
				}
			}
		}
	}
	if s := benchmark.SpreadOf(idle); s.Rounds > 0 {
		sentences = append(sentences, fmt.Sprintf("The idle systems used a median of %s of a core during a round, and at most %s.",
			formatPercent(s.Median), formatPercent(s.Max)))
	}
	if len(sentences) == 0 {
		return ""
	}
	return strings.Join(sentences, "\n") + "\n\n"
}

func (r Results) warmup(system System) string {
	var metered int
	var unstable []string
	for _, name := range slices.Sorted(maps.Keys(r.Workloads)) {
		series := r.Workloads[name][system]
		if len(series.Rounds) == 0 || series.Rounds[0].CPU == 0 { // only workloads that measure CPU are warmed up
			continue
		}
		metered++
		if Stable(series.Warmup) {
			continue
		}
		text := "`" + name + "`"
		if share := benchmark.SpreadOf(benchmark.Each(series.Rounds, Sample.compilerShare)); share.Median > 0 {
			text += fmt.Sprintf(" (JIT share %s)", formatPercent(share.Median))
		}
		unstable = append(unstable, text)
	}
	switch {
	case metered == 0:
		return ""
	case len(unstable) == 0:
		return fmt.Sprintf("%s was stable after every warm-up.", systemTitles[system])
	}
	return fmt.Sprintf("%s reached the warm-up limit before it was stable in %s.", systemTitles[system], strings.Join(unstable, ", "))
}
