// Package benchload is how the benchmarks measure: a closed-loop load in which each client runs one operation at a
// time, rounds in which systems take turns, and the statistics of both.
package benchload
