// Package quorum tests the metadata quorum.
//
// snapshot_specs.go tests how a node that is behind the leader's metadata log start installs a snapshot. A proxy (tap)
// observes, throttles and corrupts the transfer. Each install must be reported once and reproduce the leader's bytes.
//
// voters_specs.go tests changes to the metadata quorum's membership under continuous metadata writes.
package quorum
