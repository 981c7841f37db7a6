// Package compression streams the records of Kafka batches through their codecs with bounded memory and CPU.
//
// A Reader derives the memory it needs from the framing of its input and reserves it before it allocates. A Limiter
// holds a node's limits, and a Job accounts for one request or background task.
package compression
