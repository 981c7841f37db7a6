// Package activity has the commands top and clients, which report who uses a cluster. They query each broker as a
// Kafka client, so the brokers limit the results to what that principal may see.
package activity
