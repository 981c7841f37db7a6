// Package benchpage runs Go benchmarks, formats results as Markdown tables with a description of the machine, and
// writes them between the markers in docs/benchmarks.md and docs/benchmark-design.md.
package benchpage
