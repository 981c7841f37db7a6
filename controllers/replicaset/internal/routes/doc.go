// Package routes maintains the TLSRoutes and OpenShift Routes of a ReplicaSet, and finds those that carry no traffic.
//
// Routes are unstructured objects, and are polled instead of watched. Their CRDs and the operator's permissions can
// therefore appear, change and disappear while it runs (docs/adr/0053).
package routes
