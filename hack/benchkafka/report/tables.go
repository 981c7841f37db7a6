package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/testkit/benchpage"
)

var systemTitles = map[System]string{Highwater: "Highwater", Kafka: "Kafka", Floor: "Floor"}

// Markdown returns the tables and verdicts.
func (r Results) Markdown() string { return r.Comparison() + r.Diagnostics() }

// Comparison is the part of Markdown with the results.
func (r Results) Comparison() string {
	text := strings.TrimSpace(r.Measured+" "+r.Peer) + "\n\n" + r.comparisonTable()
	if slices.ContainsFunc(r.comparisons(), func(c comparison) bool { return c.judged() != nil }) {
		text += list("Missed goals", r.Missed())
	}
	if slices.ContainsFunc(r.comparisons(), func(c comparison) bool { return c.toKafka != nil }) {
		text += list("Kafka wins", r.kafkaWins())
	}
	return text
}

// Diagnostics is the part of Markdown that explains the results: the work per record and the conditions of the run.
func (r Results) Diagnostics() string { return r.countTable() + r.conditions() }

func (r Results) comparisonTable() string {
	table := benchpage.Table{Columns: []string{"Measurement", "Highwater", "Kafka", "Ratio (min–max)", "Goal", "Floor", "Ratio to floor"}}
	for _, c := range r.comparisons() {
		var ratio string
		if c.toKafka != nil {
			ratio = fmt.Sprintf("%s (%s–%s)", formatRatio(c.toKafka.median), formatRatio(c.toKafka.min), formatRatio(c.toKafka.max))
		}
		table.Add(c.title, median(c.values[Highwater], c.metric.format), median(c.values[Kafka], c.metric.format), ratio, c.verdict(),
			median(c.values[Floor], c.metric.format), median(c.toFloor, formatRatio))
	}
	return table.String()
}

func median(s *spread, format func(float64) string) string {
	if s == nil {
		return ""
	}
	return format(s.median)
}

func (r Results) kafkaWins() []string {
	var wins []string
	for _, c := range r.comparisons() {
		if !c.kafkaWins() {
			continue
		}
		if c.toKafka.min <= 1 && 1 <= c.toKafka.max {
			wins = append(wins, c.title+" (not in every round)")
		} else {
			wins = append(wins, c.title)
		}
	}
	return wins
}

func list(heading string, items []string) string {
	if len(items) == 0 {
		return fmt.Sprintf("**%s:** none.\n\n", heading)
	}
	return fmt.Sprintf("**%s:**\n\n- %s\n\n", heading, strings.Join(items, "\n- "))
}

// countTable shows what the servers do per record in the workloads that have a counted round.
func (r Results) countTable() string {
	table := benchpage.Table{Columns: []string{"Per record, 3 nodes together", "Produce requests", "Replica fetches", "System calls", "Context switches"}}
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
	for _, system := range []System{Highwater, Kafka} {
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
	if s := spreadOf(idle); s != nil {
		sentences = append(sentences, fmt.Sprintf("The idle systems used a median of %s of a core during a round, and at most %s.",
			formatPercent(s.median), formatPercent(s.max)))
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
		if share := spreadOf(each(series.Rounds, Sample.compilerShare)); share != nil && share.median > 0 {
			text += fmt.Sprintf(" (JIT share %s)", formatPercent(share.median))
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
