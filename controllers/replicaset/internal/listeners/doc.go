// Package listeners maintains the Services, routes and NetworkPolicy, and passes each broker its external addresses. A
// changed listener keeps its Service until no pod serves its earlier form.
//
// Services keep their allocated node ports, and what other controllers set. A Node's addresses are read once a minute.
// Certificates keep the last 6 of each Service, so that clients with old metadata still pass host name verification.
//
// A broker reads its address from an annotation of its pod. A new pod has none, so it cannot advertise the Node of its
// predecessor. It waits up to 2 minutes for the operator, and then joins without the listener until the address
// arrives.
package listeners
