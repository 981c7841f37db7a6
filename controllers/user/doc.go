// Package user reconciles Users: it writes their Secrets, and keeps the credentials, ACLs and quotas of their principals
// in the cluster's metadata.
//
// The unit of work is a principal of a ReplicaSet, not a User object. Users with the same principal are therefore never
// reconciled concurrently, and a principal whose User is gone still gets a reconciliation that ends its access. The
// login grant (grant.go) records in the cluster which User manages a principal.
//
// A reconciliation selects the managing User (observe.go), resolves its credentials (credentials.go), writes the Secret
// (secret.go, clientconfig.go), resolves its access (desired.go), plans and sends the admin requests (plan.go, act.go)
// and writes the status (status.go).
//
// delete.go handles deleted Users, and those that only a backup or older volumes still know. Until the
// access in such old metadata is revoked or updated, an access.Roster of the Users' digests (digest.go) keeps it from working.
//
// A rotation is served once (requests.go). With an overlap (rotation.go), the cluster gets the new password before the
// Secret does.
//
// groups.go applies the configs of the User's groups, and shared.go finds the topics that other namespaces let it read.
//
// An omitted field of an ACL stays in force if its default would widen access (omission.go).
//
// While a change is applied, a request is allowed only if the old or the new spec allows it, and is never denied if
// both do. A rejected User still narrows access: it gains no permission and loses no denial, and its denials apply even if
// it never manages the principal (restrict.go). A successor has 30 s from its first attempt to take over a deleted User's
// principal, not counting time without a quorum.
package user
