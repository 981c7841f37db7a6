// Package pki issues the certificates of a ReplicaSet and decides when to replace them and their CAs.
//
// It performs no I/O and is given the time. [AuthorityPolicy.Next] decides on a CA, and [Distribution.Next] on the
// certificates and trusted CAs of the nodes, the operator and the viewer. Both derive the next step from what is
// stored, so that any subset of a step's writes is a valid state to continue from.
//
// No certificate outlives its CA, and each is valid from 5 minutes before it was issued. A shorter lifetime also
// applies to existing certificates. In a rotation, a generated CA cross-signs its successor and its key is destroyed; a
// supplied CA never cross-signs. All nodes trust a CA before one uses it. They change to an unrelated CA when a quarter
// of their certificates' lifetime is left, so that clients can reload their bundles.
//
// A listener's issuer signs server certificates only, and nodes get neither its key nor trust in it. On an external
// listener they name only its own hosts and alias, so the CA can have name constraints.
package pki
