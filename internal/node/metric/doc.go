// Package metric creates Prometheus metrics in the node's namespace.
package metric
