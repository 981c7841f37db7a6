// Package nodeapi defines what a node exchanges with the operator and the plugin beyond the Kafka protocol: the files
// through which the operator configures a broker, the routes of the node's HTTP listener, and tagged fields. The
// two sides may run different releases, so values and JSON fields may be added, but not renamed or removed.
//
// The code in facts*.go defines the JSON that nodes serve to the operator at /facts. A fact is a node event that the
// metadata log does not carry, such as the cause of an ISR shrink or the progress of a snapshot install.
package nodeapi
