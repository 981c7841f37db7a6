// Package inmemory runs the quorum's controller without a log, a network or a clock. Each decision commits immediately,
// and time does not advance, so no broker session expires.
//
// A [Controller] owns the metadata and simulates a cluster, as a plan does. [Decide] is for a caller that owns the
// metadata, as a test does.
package inmemory
