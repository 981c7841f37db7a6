// Package omission keeps a setting in force when removing it from a manifest would delete records, lower durability or
// widen access. It is pure.
//
// The rule is the same for every setting. Start from the new spec with all omitted settings put back. Then drop them one
// by one, and keep each whose removal package loss finds harmful. The reconcilers apply the result, and stall with the
// explicit value that confirms the change. An explicit value is never held.
//
// For example, a topic has retention.ms=30d and max.message.bytes=5000000, and its new spec has neither. Dropping the
// second harms nothing, so it is reset. Dropping the first would delete the records that are older than 7d, so it stays
// until the spec has retention.time.
//
// What is in force comes from the cluster, never from an earlier version of the object: the configs of a topic or a
// group and a User's ACLs from the committed metadata (topic.go, group.go, user.go), and a ReplicaSet's settings from a record
// in its status and on its PVCs (record.go, fields.go). That record also keeps a removed broker from displacing another (brokers.go).
// A Mirror has such a record for its selectors (mirror.go).
package omission
