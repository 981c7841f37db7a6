// Package forecast predicts what a change or a failure would do to a cluster, without changing the cluster.
//
// It has no planning rules of its own. Change runs the operator's reconcilers until they have nothing left to do,
// against a copy of the Kubernetes objects (apiserver.go) and an in-process controller that starts from the committed
// metadata (kafka.go). Only the surroundings are modelled: pods start (kubelet.go), their replicas catch up
// (brokers.go), and an OIDC provider stays unreachable (oidc.go).
// The reconcilers' writes become the plan (recorder.go), and a comparison of the first and the last state gives its
// losses (losses.go). Lose fences brokers in the same controller.
//
// # Losses
//
// These changes are losses:
//
//   - RecordsDeleted: a shorter retention time or offsets.retention.minutes, a lower retention size, a cleanup.policy
//     that starts to delete or compact, tiering.mode DeleteRemoteData, a Mirror's resync, or backup.erase.
//   - RecordsLeftBehind: a forced promotion.
//   - DurabilityLowered: fewer replicas or voters, a lower min ISR, acknowledgements before fsync, unclean elections,
//     no rack, no backup, a longer interval or a lower keep, tiering.mode ReadOnly with a backup, or a policy that
//     becomes Delete.
//   - AccessOpened: ACLs, TLS or the NetworkPolicy turned off; a new listener, authentication method, OIDC issuer,
//     audience or principal, super user or network source; a listener that becomes external; a new Allow or a removed
//     Deny; a route's new parent.
//   - AccessCut: ACLs or the NetworkPolicy turned on; a removed listener, bootstrapAlias, authentication method, OIDC
//     issuer or audience, super user or network source; a listener's new tls, type, issuer, certificate or OIDC
//     principal; hibernation; disabled queues; clientsCA.revokeAt; a removed Allow or a new Deny;
//     a route's new address or removed parent; a User's renamed Secret or new
//     password source; a topic that a Mirror may take over.
//
// Topics are compared by their effective configs. Bytes are those of 1 replica and the bucket: the excess over a size
// limit, or else the whole topic, because a plan reads no timestamps or keys. ACLs and network sources are compared
// entry by entry. A new User is compared with an existing one that has its principal.
//
// # Differences from the operator
//
// Concurrent reassignments finish together and Partitions are reconciled one at a time, so the operator can choose
// other brokers. A restart takes about 5 rounds, and a batch of reassignments 1. The time grows with the number of
// changed Partitions times the number of all Partitions.
package forecast
