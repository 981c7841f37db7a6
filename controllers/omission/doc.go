// Package omission resolves a manifest into the settings in force, and lists what a change of them loses. It is pure.
//
// A field that a manifest omits has its default, with one exception: a hold. The rules, from ADR 63, are:
//
//  1. The route does not matter. An update, an adoption and a restore give the same result.
//  2. A hold exists only where the default would delete, weaken or expose more than what is in force.
//  3. A hold is at least as safe as both sides.
//  4. A request, such as a restart, is not a setting, and is never held.
//
// Each kind of spec has a table of fields (fields.go, mirror.go, group.go), and table.go applies it. It starts from the new
// spec with all omitted fields put back, drops them one by one, and keeps each whose removal the table finds harmful. The
// reconcilers apply the result, and stall with the explicit value that confirms the change. The plugin's plan reports the
// losses from the same rows.
//
// For example, a ReplicaSet has log.retention.ms=30d and message.max.bytes=5000000, and its new spec has neither. Dropping
// the second harms nothing, so it is reset. Dropping the first would delete the records that are older than 7d, so it
// stays until the spec has a value.
//
// What is in force comes from the cluster, never from an earlier version of the object. For a topic, a group and a User,
// that is the committed metadata (topic.go, group.go, user.go). A ReplicaSet and a Mirror have a record in their status and
// on the PVCs (record.go, mirror_records.go).
package omission
