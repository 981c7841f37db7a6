package operator

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// results are the figures of one cluster. Times are in seconds.
type results struct {
	partitions int

	standaloneWrites, ownedWrites, creation float64
	idleWrites, restartWrites               float64

	setDelay, setDelayInBacklog, setDelayInRecovery float64
	overtaken, massWrites, mass                     float64

	// The operator and the bare client each made timedWrites status writes in turns.
	operator, bare           cost
	timedWrites, operatorCPU float64
	// lateWrites are the operator's that arrived in a turn of the bare client.
	lateWrites float64

	neighborDelayInBacklog, neighborDelayWhileDead float64
	peakMB                                         float64
}

// row is a figure and its upper bound.
type row struct {
	name, format string
	limit        float64
	value        func(results) float64
}

const noLimit = -1

var rows = []row{
	{"ReplicaSet status after a broker is killed", "%.2f s", 1, func(r results) float64 { return r.setDelay }},
	{"the same for a second broker, during the backlog", "%.2f s", 1, func(r results) float64 { return r.setDelayInBacklog }},
	{"the same while both brokers recover, worst step", "%.2f s", 1, func(r results) float64 { return r.setDelayInRecovery }},
	// Writes that are in flight when the metadata changes cannot be recalled. In arrival order, nearly all others would be first.
	{"Other Partitions written ahead of an offline or under-min-ISR one", "%.0f", 4 * concurrency, func(r results) float64 { return r.overtaken }},
	{"Mass change: writes per Partition", "%.3f", 1.1, func(r results) float64 { return r.massWrites }},
	{"Mass change: time relative to the bare client", "%.2f", 1.25, func(r results) float64 { return r.operator.time / r.bare.time }},
	{"Creation: writes per standalone Partition", "%.2f", 3, func(r results) float64 { return r.standaloneWrites }},
	{"Creation: writes per Partition of a Topic", "%.2f", 3, func(r results) float64 { return r.ownedWrites }},
	{"Writes when idle", "%.0f", 0, func(r results) float64 { return r.idleWrites }},
	{"Writes after an operator restart", "%.0f", 0, func(r results) float64 { return r.restartWrites }},
	{"Operator's peak RSS", "%.0f MB", 200, func(r results) float64 { return r.peakMB }},
	{"Another ReplicaSet's status during the backlog, worst probe", "%.2f s", 1, func(r results) float64 { return r.neighborDelayInBacklog }},
	{"the same while a third ReplicaSet is frozen", "%.2f s", 1, func(r results) float64 { return r.neighborDelayWhileDead }},
	// These fail a run in which the comparison with the bare client could have favored the operator.
	{"Control: statuses in turns per changed Partition", "%.3f", 1.01, func(r results) float64 { return r.timedWrites / float64(r.partitions-topicSize) }},
	{"Control: operator's statuses that arrived after its turn", "%.1f%%", 2, func(r results) float64 { return 100 * r.lateWrites / r.timedWrites }},
	{"Control: relative time, corrected for API server CPU", "%.2f", 1.25, func(r results) float64 {
		return r.operator.time / r.bare.time * max(1, r.bare.serverCPU/r.operator.serverCPU)
	}},
	{"Creation: time for all Partitions", "%.1f s", noLimit, func(r results) float64 { return r.creation }},
	{"Mass change: time until all statuses agree", "%.1f s", noLimit, func(r results) float64 { return r.mass }},
	{"In turns: operator's time", "%.1f s", noLimit, func(r results) float64 { return r.operator.time }},
	{"In turns: bare client's time", "%.1f s", noLimit, func(r results) float64 { return r.bare.time }},
	{"In turns: operator CPU per status", "%.2f ms", noLimit, func(r results) float64 { return 1000 * r.operatorCPU / r.timedWrites }},
	{"In turns: API server CPU per status", "%.2f ms", noLimit, func(r results) float64 { return 1000 * r.operator.serverCPU / r.timedWrites }},
}

// tabulate returns a table with a column for each cluster, and the figures above their bounds.
func tabulate(all []results) (table benchmark.Table, failures benchmark.Failures) {
	table.Columns = []string{"Partitions"}
	for _, r := range all {
		table.Columns = append(table.Columns, fmt.Sprint(r.partitions))
	}
	for _, row := range rows {
		cells := []string{row.name}
		for _, r := range all {
			value := row.value(r)
			cells = append(cells, fmt.Sprintf(row.format, value))
			failures.Check(row.limit == noLimit || value <= row.limit,
				"%s, %d Partitions: "+row.format+", above "+row.format, row.name, r.partitions, value, row.limit)
		}
		table.Add(cells...)
	}
	return table, failures
}
