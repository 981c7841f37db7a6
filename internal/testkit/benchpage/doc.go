// Package benchpage is how the benchmarks report: Markdown tables with a description of the machine, failed checks,
// the exit code, and the sections of docs/benchmarks.md.
package benchpage
