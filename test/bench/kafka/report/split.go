package report

import "strings"

// The tables in the docs, each of which can be measured and published alone. All but the main one are named by the
// pattern that selects their workloads.
const (
	MainTable    = ""
	DelayedTable = DelayedPrefix + "*"
	QueueTable   = "queue-*"
)

// TableOf returns the table that has a workload's rows.
func TableOf(workload string) string {
	for _, table := range []string{DelayedTable, QueueTable} {
		if strings.HasPrefix(workload, strings.TrimSuffix(table, "*")) {
			return table
		}
	}
	return MainTable
}

// Split returns the results of each table that has any.
func (r Results) Split() map[string]Results {
	parts := map[string]Results{}
	for name, workload := range r.Workloads {
		part, exists := parts[TableOf(name)]
		if !exists {
			part = r
			part.Workloads = map[string]Workload{}
			parts[TableOf(name)] = part
		}
		part.Workloads[name] = workload
	}
	return parts
}
