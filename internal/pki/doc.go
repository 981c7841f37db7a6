// Package pki issues the certificates of a ReplicaSet and decides when to replace them and their CAs.
//
// It performs no I/O and is given the time. [AuthorityPolicy.Next] decides on a CA, and [Distribution.Next] on the
// certificates and trusted CAs of the nodes, the operator and the viewer. Both derive the next step from what is
// stored, so that any subset of a step's writes is a valid state to continue from.
package pki
