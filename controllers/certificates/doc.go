// Package certificates decides the content of a ReplicaSet's TLS Secrets and describes their state.
//
// [Next] maps the spec and the stored Secrets to the decisions of controllers/pki, and those to writes. It performs no I/O:
// the ReplicaSet controller reads its input and carries out its plan.
package certificates
