// Package kraft runs a node's member of the metadata quorum.
//
// The quorum (quorum.go) drives the Raft core and syncs the metadata log. The publisher (publisher.go) replays
// committed records into immutable images and delivers them to each Subscriber. On a voter, the controller loop
// (controllerloop.go) turns requests into metadata records while the voter is leader. The package also writes snapshots
// (snapshotter.go) and reports the installation of a leader's snapshot (installs.go).
package kraft
