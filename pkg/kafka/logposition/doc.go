// Package logposition compares the logs of a leaderless partition's replicas, and defines the private tagged fields
// that carry their positions to the controller. See docs/adr/0034-unclean-elections-compare-logs.md.
// It also defines the requests with which an administrator accepts a loss of records.
package logposition
