// Package clientconfig reads the connection settings in a Kafka client properties file, as Kafka's own tools take it
// with --command-config. It understands the names of the Java client and of librdkafka. Its errors never contain a
// password or a key.
package clientconfig
