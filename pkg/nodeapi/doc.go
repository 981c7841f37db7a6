// Package nodeapi defines what a node exchanges with the operator and the plugin beyond the Kafka protocol: the files
// through which the operator configures a broker, the routes of the node's HTTP listener, and tagged fields. The
// two sides may run different releases, so values and JSON fields may be added, but not renamed or removed.
package nodeapi
