// Command kafkadiff sends the same requests to an Apache Kafka node and a Highwater node and compares the responses.
//
// A scenario (cases_*.go) runs once per version of its API against each server, with the same seed and its own topics and
// groups. A session records the responses, normalize.go replaces what legitimately differs between 2 clusters, and
// compare.go finds the rest. Every difference must be listed in test/kafkadiff/testdata/differences.md.
//
// Secured scenarios run afterwards on a second pair of servers, which enforce ACLs, and tiered ones on a third.
//
// Run it from the root of the source tree. It exits 1 on an unlisted difference, on a listed one that no longer occurs and
// on an advertised version without cases, and 3 if Java or Kafka's jars are unavailable.
package main
