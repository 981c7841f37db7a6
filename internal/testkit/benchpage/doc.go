// Package benchpage runs Go benchmarks, formats results as Markdown tables with a description of the machine, and
// writes them between the markers in docs/benchmarks.md.
package benchpage
