// Package access has Kafka's rules for who may log in, what they may do, and how much. It is pure.
//
// The code in acl_*.go implements Kafka's rules for access control entries: which are valid, which a filter matches,
// what they allow, and how to explain and compare that. The entries and their index are part of the metadata image.
//
// The code in quota_*.go validates and describes the client quotas in the cluster's metadata (KIP-546).
//
// The code in login*.go defines login grants, with which the operator admits the credentials of a User.
//
// A certificate or a ServiceAccount token stays valid until it expires, so deleting a User cannot end its access unless
// the brokers also require something that the operator can withdraw. That is a grant: an ACL that allows the principal
// to Describe the resource of type User whose name is the credential's ID. It reaches all brokers through the metadata
// log, in a record that Kafka's tools can read, and permits nothing in Kafka.
//
// withdrawal.go defines the access that later metadata of a cluster has withdrawn, which old metadata must not revive.
//
// The code in scram*.go validates, derives and describes the SCRAM credentials in the cluster's metadata (KIP-554).
// scram_rotation.go adds a second password to a credential, for the time of a rotation.
package access
