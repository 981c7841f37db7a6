// Package listeners maintains the Services, routes and NetworkPolicy, and passes each broker its external addresses. A
// changed listener keeps its Service until no pod serves its earlier form.
//
// Services keep their allocated node ports, and what other controllers set. A Node's addresses are read once a minute.
// Certificates keep the last 6 of each Service, so that clients with old metadata still pass host name verification.
//
// A broker reads its address from an annotation of its pod. A new pod has none, so it cannot advertise the Node of its
// predecessor. It waits up to 2 minutes for the operator, and then joins without the listener until the address
// arrives.
//
// The code in probe*.go connects to the published addresses of routed listeners, to find what a route's status does not
// show: a wrong DNS record or port, or a proxy that is down.
//
// The result is only reported. The operator's network can differ from that of the clients, so a failure must neither
// end readiness nor delay an operation (docs/adr/0053).
//
// The code in route_*.go maintains the TLSRoutes and OpenShift Routes of a ReplicaSet, and finds those that carry no
// traffic.
//
// Routes are unstructured objects, and are polled instead of watched. Their CRDs and the operator's permissions can
// therefore appear, change and disappear while it runs (docs/adr/0053).
package listeners
