package listeners

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Split reports whether only some brokers still serve the clients of a listener that the spec has changed or removed.
func Split(snap observed.Snapshot) bool {
	earlier := earlierListeners(snap)
	return slices.ContainsFunc(snap.BrokerIDs(), func(id int32) bool { return droppedPort(snap.Pods[id], earlier) != 0 })
}

// earlierListeners returns the distinct outdated listeners of all live pods.
func earlierListeners(snap observed.Snapshot) (all []specs.ServedListener) {
	for _, id := range snap.BrokerIDs() {
		for _, l := range outdatedListeners(snap, snap.Pods[id]) {
			if observed.IsLive(snap.Pods[id]) && !slices.ContainsFunc(all, l.Equal) {
				all = append(all, l)
			}
		}
	}
	return all
}

// droppedPort returns the port of one of the listeners whose clients a live pod does not serve, or 0.
func droppedPort(pod *corev1.Pod, earlier []specs.ServedListener) int32 {
	for _, l := range earlier {
		covers := func(own specs.ServedListener) bool { return own.Covers(l) }
		if observed.IsLive(pod) && !slices.ContainsFunc(specs.ServedListeners(pod), covers) {
			return l.Port
		}
	}
	return 0
}

// UnreachableLeaders describes each broker that leads a partition although the clients of a listener with a bootstrap
// address cannot use it, and the route problems of such listeners. The metadata must be known.
func UnreachableLeaders(snap observed.Snapshot, statuses []hwv1alpha1.ListenerStatus) (all []string) {
	for _, s := range statuses {
		if s.Bootstrap != "" && s.RouteProblem != "" {
			all = append(all, s.RouteProblem)
		}
	}
	earlier := earlierListeners(snap)
	for _, id := range snap.BrokerIDs() {
		if why := unreachable(snap, id, earlier, statuses); why != "" && leads(snap, id) {
			all = append(all, fmt.Sprintf("broker %d %s", id, why))
		}
	}
	return all
}

func unreachable(snap observed.Snapshot, id int32, earlier []specs.ServedListener, statuses []hwv1alpha1.ListenerStatus) string {
	pod := snap.Pods[id]
	if port := droppedPort(pod, earlier); port != 0 {
		return fmt.Sprintf("no longer serves port %d as other brokers do, because spec.listeners is partly applied", port)
	}
	if slices.ContainsFunc(snap.BrokerIDs(), func(other int32) bool { return stricter(pod, snap.Pods[other]) }) {
		return "may deny requests that other brokers allow, because spec.authorization is partly applied"
	}
	for _, s := range statuses {
		switch {
		case s.Bootstrap == "" || !observed.IsLive(pod):
		case pod.Annotations[specs.AdvertisedAnnotation(s.Port)] == nodeapi.AddressPending:
			return "has no address on listener " + s.Name
		case snap.LacksKeys(id, s.Port):
			return "lacks the keys of the OIDC provider of listener " + s.Name
		}
	}
	return ""
}

// stricter reports whether a pod enforces ACLs for a principal that the other one exempts.
func stricter(pod, other *corev1.Pod) bool {
	enforces := func(p *corev1.Pod) bool { return specs.AuthorizationOf(p) == hwv1alpha1.AuthorizationEnforce }
	if !observed.IsLive(pod) || !observed.IsLive(other) || !enforces(pod) {
		return false
	}
	exempt := specs.SuperUsersOf(pod)
	isSubject := func(principal string) bool { return !slices.Contains(exempt, principal) }
	return !enforces(other) || slices.ContainsFunc(specs.SuperUsersOf(other), isSubject)
}

func leads(snap observed.Snapshot, id int32) bool {
	for topic := range snap.State.Image.Topics() {
		for _, p := range topic.Partitions() {
			if p.Leader == ident.NodeID(id) {
				return true
			}
		}
	}
	return false
}
