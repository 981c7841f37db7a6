// Package fetchstream has the rules of pipelined replication, in which a leader sends a partition's next records before
// the follower has acknowledged the previous ones. It is pure, so the node and the simulator run the same code.
//
// A stream is a run of responses for one partition in which each continues the one before. The follower names the
// stream in its requests, next to its real log end, which remains the only acknowledgement. It begins another stream
// whenever its log does not end where the responses have taken it. The leader's [Sender] then forgets what it has sent,
// and the follower's [Receiver] ignores what is still in flight.
//
// [RoundTrip] decides how many requests a follower keeps in flight.
//
// The code in tags*.go encodes what Highwater adds to a replica's Fetch request and response. The values are tagged
// fields (KIP-482), which Apache Kafka and earlier versions of Highwater ignore. Each but an object's key is a non-negative int64, and is
// omitted while it has nothing to report, as it is for an intact, untiered partition whose replicas are in sync and
// nearby.
package fetchstream
