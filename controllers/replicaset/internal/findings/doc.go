// Package findings collects what the steps of one reconciliation report: problems, progress, events and when to run
// again. Package status turns it into conditions and events.
package findings
