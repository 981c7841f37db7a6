// Package records implements "kubectl highwater produce" and "kubectl highwater consume", which write and read the
// records of an existing topic. Neither creates a topic.
//
// Without a group to join, consume plans a span of offsets for each partition (offsets.go), reads the spans (scan.go),
// and prints the records that match (search.go). Both commands share one JSON form of a record (json.go).
//
// Produce reads UTF-8 or UTF-16, and removes line endings; an empty line of text is an empty record. Records without a key
// go to a random partition that has a leader, and to the next one after every 16 KiB. It reports a partition below min
// ISR after 2 s without an acknowledgement. Without the DescribeConfigs permission, it waits for the timeout instead,
// and assumes the default max.message.bytes.
package records
