// Package volumes manages the PVCs, which carry the nodes' identities. It adopts, creates, expands and replaces them,
// withdraws the permit to format them, and recovers a quorum whose majority has lost them. It deletes none; package
// retention does.
package volumes
