// Package marks encodes state that Highwater stores in the metadata log. Each mark is a config of a resource that package
// reserved lists.
//
// [Backup] is what the operator records for the cluster's backup: the recovery point, the tenants, and requests to
// create, erase and restore from restore points. Each backup of the metadata thus has the recovery point and the tenants
// of its time. A restore does not import them.
//
// [RestoreProgress], [Origin] and [Loss] record a restore from the backup of another cluster.
//
// [Retained] lists the topics that an object with the deletion policy Retain names. The active controller rejects a
// client's request to delete one, also while the operator is down. A restore does not import the list.
//
// [SpecifiedConfigs] lists the configs that Users give their groups, which a Mirror does not overwrite with its source's.
// A restore does not import the list.
//
// [TermHistory] identifies the history of a metadata log by the terms of its active controllers. A quorum that starts on
// an older copy of its volumes reuses offsets and epochs, so they cannot tell 2 histories apart. But its first record
// begins a term of a new process, which the other history lacks for good.
package marks
