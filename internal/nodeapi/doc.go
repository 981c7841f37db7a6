// Package nodeapi defines what a node exchanges with the operator and the plugin outside the Kafka protocol: the files
// through which the operator configures a broker, and the routes of the node's HTTP listener. The two sides may run
// different releases, so values and JSON fields may be added, but not renamed or removed.
package nodeapi
