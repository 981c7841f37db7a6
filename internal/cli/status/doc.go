// Package status implements kubectl highwater status. gather.go reads the cluster, evaluate.go and the files that it
// calls derive a Report, and render.go prints it. Only gather.go and watch.go do I/O or read the clock. The page of
// kubectl highwater ui uses a Reader.
//
// The text lists the worst 6 problems, 9 nodes and 6 partitions, so that any outage fits one screen. A watch rereads
// Topics, Partitions, Mirrors, disk usage and uploads every 15 s. Flapping in the last 2 minutes degrades the health,
// as does less than 10% of spec.storage.size free. Mirrors, balance, compaction, overdue uploads and Secured do not.
package status
