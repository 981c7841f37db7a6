// Package teardown removes the operator's finalizers from a namespace that is being deleted.
//
// Deleting a namespace can take away the operator's Role, or its pod, before the reconcilers see that their objects are
// deleted. The remaining finalizers would then block the deletion forever. They guard nothing at that point, because the
// brokers and PVCs are deleted with the namespace.
//
// Kubernetes waits 5 s between marking a namespace and deleting its content. A Releaser uses that time, and extends it
// in two ways. It outlasts SIGTERM until it is done. It also keeps a finalizer on one node pod while it works, because
// Kubernetes 1.33 and later delete nothing else in a namespace until its pods are gone.
package teardown
