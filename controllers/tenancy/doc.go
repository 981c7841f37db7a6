// Package tenancy decides what a namespace may do with a ReplicaSet. Its functions are pure.
//
// A tenant can write every part of its own objects, including their status, owner references and finalizers. A decision
// therefore rests only on the object's namespace, the spec that is to be applied, the ReplicaSet and the cluster's
// metadata, and for a shared topic on its owner's Topic. Errors are shown to the tenant,
// and name nothing that belongs to another namespace.
package tenancy
