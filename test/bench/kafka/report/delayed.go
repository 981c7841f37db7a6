package report

import (
	"fmt"
	"slices"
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
