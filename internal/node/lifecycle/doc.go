// Package lifecycle maintains a broker's session with the controller: registration, heartbeats, fencing and controlled
// shutdown (KIP-631).
//
// It is tested against the real controller in package kraft, and against real storage in package replicas.
package lifecycle
