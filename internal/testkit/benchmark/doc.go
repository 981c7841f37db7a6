// Package benchmark has what the benchmarks share.
//
// The code in load.go and rounds.go is how the benchmarks measure: a closed-loop load in which each client runs one
// operation at a time, rounds in which systems take turns, and the statistics of both.
//
// The code in page.go and program.go is how the benchmarks report: Markdown tables with a description of the machine,
// failed checks, the exit code, and the sections of docs/benchmarks.md.
package benchmark
