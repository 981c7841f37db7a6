// Package floor is the least that a replicated log can do for a request, as a reference for the benchmark. A leader
// reads a Produce request, writes each batch to its partition's file, forwards the request to 2 followers that do the
// same, and responds when both have acknowledged. Each connection has a thread with blocking system calls. There are no
// checksums, offsets, indexes, epochs or failure handling. It speaks just enough of Kafka's protocol for franz-go, so
// that the same client drives it and the real systems.
package floor
