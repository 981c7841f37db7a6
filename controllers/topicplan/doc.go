// Package topicplan decides what happens to a Kafka topic, whichever kind of object describes it. It is pure: package
// topicadmin sends its requests.
//
// A Topic, a standalone Partition and a Mirror each build a [Desired]. [Plan] compares that with the committed metadata,
// and returns the admin requests that remove the difference. [Health] derives the conditions of one partition, and
// [Deletion] decides whether the records go with the last object.
//
// For example, a Topic wants 6 partitions with 3 replicas and no configs. The topic has 4 partitions with 2 replicas,
// retention.ms=30d and segment.ms=1h. Plan grows it to 6, resets segment.ms, and adds a replica to each of the 4. It keeps
// retention.ms, because the default would delete records, and [Desired.ConfigState] describes that hold.
//
// # Invariants
//
//   - The route does not matter. A created and an adopted topic get the same configs from the same spec (configs.go).
//   - No request resets a config or lowers the replication factor because of an omission, if that would lose records
//     or durability. Package omission has the rule.
//   - A topic is deleted only by its recorded ID, and only if its objects created all of it or confirm that ID.
//
// # Reading order
//
//  1. desired.go has the input, and spec.go converts and validates the fields of a spec.
//  2. plan.go chooses the requests, with configs.go and moves.go. mirrored.go adds what a Mirror has copied.
//  3. deletion.go has the deletion rule.
//  4. health.go derives the conditions, with replica.go, damage.go, reassigning.go and problems.go.
package topicplan
