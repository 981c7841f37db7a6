// Package benchload is a closed-loop load generator: each client runs one operation at a time. The Highwater and etcd
// benchmarks both use it, so their results are comparable.
package benchload
