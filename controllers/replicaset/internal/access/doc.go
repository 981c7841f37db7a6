// Package access keeps the nodes in agreement on the settings that clients depend on: listeners and authorization. A
// client fails if only some brokers accept it, so a change of those must not stay half applied.
//
// While restarts wait, a new pod gets the settings of the existing pods. Once pods disagree, the rolling update no longer
// waits for a maintenance window. Nodes may differ in every other setting, including adjacent TLS stages.
//
// Those settings come from the pods' commands and from status.listeners, never from metadata that a pod's editor can change.
//
// [EnsureAdminUser] creates the User with which people and the kubectl plugin first reach a cluster that requires a
// login.
package access
