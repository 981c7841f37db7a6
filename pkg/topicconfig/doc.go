// Package topicconfig defines the supported Kafka topic configs: their names, types, defaults, ranges and
// documentation. The controller, brokers and operator use it to validate, resolve and describe configs.
//
// Every topic config of Kafka 4.4 is accepted at its default. A value that Highwater cannot honour is rejected
// instead of being silently ignored.
package topicconfig
