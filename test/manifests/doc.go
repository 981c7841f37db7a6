// Package manifests tests that the manifests decide which settings are in force, whatever came before them.
//
// A seed generates a history of commits, reverts, deletions, renames, rotations and operator restarts for one object of each
// kind. The test plays it against the real operator, and checks 2 properties:
//
//  1. At the end, the settings equal those of a fresh cluster with the same manifests. If they differ, the object is Stalled,
//     and its settings permit no harm that the fresh cluster prevents.
//  2. A step that only removes fields permits no harm that was prevented before it, and revokes no password.
//
// A harm is a sentence such as "deletes a record that is 2h old". The test derives settings and harms from what the nodes and
// Kubernetes act on: metadata, pods, ConfigMaps, Secrets and NetworkPolicies. It does not use the operator's rules for omissions.
//
// The operator's manager runs in a synctest bubble, against an API server in memory and the cluster of package clustertest.
// A seed fixes the history, but not the order in which the controllers run. The API server applies no defaults and
// no validation, so the manifests must be valid. No history has tenants, a bucket, racks, or a change of the number of brokers.
package manifests
