// Package node runs a Highwater node: a broker, a voter of the metadata quorum, or both. [Run] is the entry point.
//
// This package opens the volumes, connects the components, binds the listeners and shuts down in order. The components
// are internal packages:
//
//   - kafkaapi routes, authorizes and handles Kafka requests; httpapi serves probes, metrics and facts.
//   - replicas hosts the partitions, and lifecycle maintains the broker's session with the controller.
//   - kraft runs the metadata quorum and the controller, and publishes committed metadata.
//   - logdir, checkpoint, ctrlclient, config, facts, loop and metric support them.
//
// They add goroutines, sockets and clocks to the deterministic executors of package exec.
package node
