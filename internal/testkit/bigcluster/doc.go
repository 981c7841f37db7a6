// Package bigcluster generates the metadata of a large cluster for benchmarks and allocation tests.
package bigcluster
