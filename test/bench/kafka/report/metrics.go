package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// metric is a figure of a round.
type metric struct {
	value          func(Sample) float64
	format         func(float64) string
	higherIsBetter bool
	// memory is set for a size, which is not checked for regressions.
	memory bool
	// relative is set if the figure compares a system with itself, so that a ratio between systems would mislead.
	relative bool
	// highwaterOnly is set if only Highwater and its release have the figure.
	highwaterOnly bool
}

var (
	cpu        = metric{value: Sample.cpuPerRecord, format: formatNanoseconds}
	p50        = metric{value: func(s Sample) float64 { return float64(s.P50) }, format: formatNanoseconds}
	p99        = metric{value: func(s Sample) float64 { return float64(s.P99) }, format: formatNanoseconds}
	elapsed    = metric{value: func(s Sample) float64 { return float64(s.Elapsed) }, format: formatNanoseconds}
	rss        = metric{value: func(s Sample) float64 { return float64(s.PeakRSS) }, format: formatBytes, memory: true}
	throughput = metric{value: Sample.perSecond, format: formatRate, higherIsBetter: true}
	slowdown   = metric{value: Sample.slowdown, format: formatFactor, relative: true}
	// elapsedFactor is for a row with a baseline.
	elapsedFactor = metric{value: elapsed.value, format: formatFactor, relative: true}
	nodeLoad      = metric{value: Sample.nodeLoad, format: formatLoad, highwaterOnly: true}
	nodeRSS       = metric{value: rss.value, format: formatMebibytes, memory: true, highwaterOnly: true}

	p50RoundTrips   = metric{value: Sample.p50RoundTrips, format: formatRoundTrips}
	p99RoundTrips   = metric{value: Sample.p99RoundTrips, format: formatRoundTrips}
	bandwidth       = metric{value: Sample.bytesPerSecond, format: formatBandwidth, higherIsBetter: true}
	bandwidthFactor = metric{value: Sample.bytesPerSecond, format: formatFactor, relative: true}
)

// significant formats a value with the given number of significant digits, or more if its integer part is longer.
func significant(value float64, digits int) string {
	if value <= 0 {
		return "0"
	}
	return strconv.FormatFloat(value, 'f', max(0, digits-1-int(math.Floor(math.Log10(value)))), 64)
}

func formatNanoseconds(value float64) string {
	switch {
	case value >= 1e9:
		return significant(value/1e9, 3) + " s"
	case value >= 1e6:
		return significant(value/1e6, 3) + " ms"
	}
	return significant(value/1e3, 3) + " µs"
}

func formatBytes(value float64) string { return fmt.Sprintf("%.0f MB", value/1e6) }

func formatBandwidth(value float64) string { return formatBytes(value) + "/s" }

func formatRoundTrips(value float64) string { return significant(value, 3) + " round trips" }

func formatMebibytes(value float64) string { return fmt.Sprintf("%.0f MiB", value/(1<<20)) }

func formatFactor(value float64) string { return formatRatio(value) + " ×" }

func formatLoad(cores float64) string { return fmt.Sprintf("%.1f%% of a core", 100*cores) }

func formatRate(value float64) string {
	if value < 1e3 {
		return significant(value, 3) + "/s"
	}
	return significant(value/1e3, 3) + "k/s"
}

func formatPercent(fraction float64) string { return fmt.Sprintf("%.0f%%", 100*fraction) }

// formatRatio keeps 2 decimals, and 2 significant digits below 0.1.
func formatRatio(value float64) string {
	if value < 0.1 {
		return significant(value, 2)
	}
	return strconv.FormatFloat(value, 'f', 2, 64)
}

// String summarizes a round for progress output.
func (s Sample) String() string {
	parts := []string{formatNanoseconds(float64(s.Elapsed))}
	if s.CPU > 0 {
		parts = append(parts, formatNanoseconds(s.cpuPerRecord())+" CPU/record", formatRate(s.perSecond()), "RSS "+formatBytes(float64(s.PeakRSS)))
	}
	if s.P99 > 0 {
		parts = append(parts, "p50 "+formatNanoseconds(float64(s.P50)), "p99 "+formatNanoseconds(float64(s.P99)))
	}
	if s.P99 > 0 && s.RoundTrip > 0 {
		parts = append(parts, significant(s.p50RoundTrips(), 3)+" and "+formatRoundTrips(s.p99RoundTrips()))
	}
	if s.Bytes > 0 {
		parts = append(parts, formatBandwidth(s.bytesPerSecond()))
	}
	if s.UndisturbedP99 > 0 {
		parts = append(parts, "undisturbed p99 "+formatNanoseconds(float64(s.UndisturbedP99)))
	}
	if s.NodeCPU > 0 {
		parts = append(parts, formatLoad(s.nodeLoad()), "RSS "+formatMebibytes(float64(s.PeakRSS)))
	}
	if s.Requests > 0 {
		parts = append(parts, significant(recordsPerRequest(s), 3)+" records/request")
	}
	if s.Retries > 0 {
		parts = append(parts, fmt.Sprint(s.Retries, " retries"))
	}
	if s.CompilerCPU > 0 {
		parts = append(parts, "JIT "+formatPercent(s.compilerShare()))
	}
	return strings.Join(parts, ", ")
}

func recordsPerRequest(s Sample) float64 { return float64(s.Records) / float64(s.Requests) }
