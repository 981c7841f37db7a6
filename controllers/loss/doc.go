// Package loss classifies what a change of settings costs in records, durability and access. The plugin's plan reports
// these losses, and package omission, whose tables assign them to fields, keeps a removed field from causing them. It is pure.
//
// These changes are losses:
//
//   - RecordsDeleted: a shorter retention of records, tombstones, offsets or ids, a lower retention size or
//     min.compaction.lag.ms, a cleanup.policy that starts to delete or compact, retention by the producers' timestamps,
//     tiering.mode DeleteRemoteData, a Mirror's resync, or backup.erase.
//   - RecordsLeftBehind: a forced promotion.
//   - DurabilityLowered: fewer replicas or voters, a lower min ISR, later fsyncs, unclean elections, no rack, no backup, a
//     longer interval, a lower keep or deletionDelay, tiering.mode ReadOnly with a backup, or a policy that becomes Delete;
//     a queue that drops or skips more records.
//   - AccessOpened: ACLs, TLS or the NetworkPolicy turned off; a new listener, authentication method, OIDC issuer,
//     audience or principal, super user or network source; a listener that becomes external; a new Allow or a removed
//     Deny; a route's new parent; a Topic's new reader; a queue that receives aborted records.
//   - AccessCut: ACLs or the NetworkPolicy turned on; a removed listener, bootstrapAlias, authentication method, OIDC
//     issuer or audience, super user or network source; a listener's new tls, type, issuer, certificate or OIDC
//     principal; hibernation; disabled queues; clientsCA.revokeAt; a removed Allow or a new Deny; a route's new address
//     or removed parent; a User's renamed Secret or new password source; a topic that a Mirror may take over;
//     a Topic's removed reader.
//
// ACLs and network sources are compared entry by entry. Package forecast adds the losses that only the metadata shows.
package loss
