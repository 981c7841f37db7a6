package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// DelayedPrefix starts the names of the workloads that replicate through a delay proxy. The round trip in
// milliseconds follows, as in rtt10-bulk.
const DelayedPrefix = "rtt"

var delayedRows = slices.Concat(rowsAt(10), rowsAt(2), []row{
	{"No delay: p50 latency, one record at a time", of("rtt0-single"), p50},
	{"No delay: bulk into 1 partition", of("rtt0-bulk"), bandwidth},
	{"No delay: copy 500 MB to 2 new replicas", of("rtt0-copy"), elapsed},
})

func rowsAt(millis int) []row {
	at := func(title, workload string, m metric) row {
		r := row{fmt.Sprintf("%d ms: %s", millis, title), of(fmt.Sprint(DelayedPrefix, millis, "-", workload)), m}
		if m.relative {
			r.baseline = DelayedPrefix + "0-" + workload
		}
		return r
	}
	return []row{
		at("p50 latency, one record at a time", "single", p50RoundTrips),
		at("p50 latency, steady 1,000/s", "steady", p50RoundTrips),
		at("p99 latency, steady 1,000/s", "steady", p99RoundTrips),
		at("bulk into 1 partition", "bulk", bandwidth),
		at("that rate relative to no delay", "bulk", bandwidthFactor),
		at("copy 500 MB to 2 new replicas", "copy", elapsed),
		at("that time relative to no delay", "copy", elapsedFactor),
	}
}

func isDelayed(workload string) bool { return strings.HasPrefix(workload, DelayedPrefix) }

// Split separates the workloads on plain loopback from those with a delay proxy. Each part is published on its own.
func (r Results) Split() (loopback, delayed Results) {
	loopback, delayed = r, r
	loopback.Workloads, delayed.Workloads = maps.Clone(r.Workloads), maps.Clone(r.Workloads)
	maps.DeleteFunc(loopback.Workloads, func(name string, _ Workload) bool { return isDelayed(name) })
	maps.DeleteFunc(delayed.Workloads, func(name string, _ Workload) bool { return !isDelayed(name) })
	return loopback, delayed
}
