package listeners

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// endpoint identifies a Service of an external listener. id is a broker's or specs.Bootstrap.
type endpoint struct{ port, id int32 }

// Addresses has the addresses of the external listeners' Services. It lacks a Service that still leads to a pod with an
// earlier form of its listener, and is nil if the reconciliation ended before Reconcile.
type Addresses map[endpoint]external

// external is what a reconciliation found out about one Service of an external listener.
type external struct {
	// host and port are where clients reach the Service, as far as they are assigned. The bootstrap Service of a
	// NodePort listener has nodes instead of host.
	host  string
	port  int32
	nodes []string
	// awaitsNode means that host is missing because the broker's pod is not on a known Kubernetes node.
	awaitsNode bool
	// withheld keeps a bootstrap address out of the status until the routes are accepted for the first time.
	withheld bool
	// recentNodes are the node addresses that clients were given for the Service, newest first.
	recentNodes []string
}

const (
	// annotationRecentNodes persists external.recentNodes on the Service. A node port keeps working on a broker's previous
	// node, so certificates must stay valid for clients that still use it.
	annotationRecentNodes = "replication.highwater.dev/recent-node-addresses"
	maxRecentNodes        = 6
	// maxBootstrapNodes limits the addresses in the bootstrap list of a NodePort listener.
	maxBootstrapNodes = 3
)

// Reconcile maintains the NetworkPolicy and the Services of external listeners and aliases, and returns the external addresses.
// provided is snap with any earlier listeners that new pods still get.
func Reconcile(ctx context.Context, api *kube.API, cache *NodeCache, snap, provided observed.Snapshot,
	operator *specs.OperatorPods,
) (Addresses, error) {
	if err := reconcileNetworkPolicy(ctx, api, snap, provided, operator); err != nil {
		return nil, err
	}
	assigned := Addresses{}
	for _, l := range provided.RS.EffectiveListeners() {
		if !specs.Served(l).External {
			continue
		}
		for _, id := range append(snap.BrokerIDs(), specs.Bootstrap) {
			if awaitsRestart(provided, endpoint{l.Port, id}) {
				continue
			}
			if err := ensureExternal(ctx, api, cache, provided, assigned, l, id); err != nil {
				return nil, err
			}
		}
	}
	var existing corev1.ServiceList
	if err := api.Client.List(ctx, &existing, client.InNamespace(snap.RS.Namespace), client.MatchingLabels{specs.LabelReplicaSet: snap.RS.Name}); err != nil {
		return nil, fmt.Errorf("list Services of ReplicaSet %s: %w", snap.RS.Key(), err)
	}
	return assigned, errors.Join(deleteUnusedServices(ctx, api, snap, assigned, existing.Items), reconcileAliases(ctx, api, snap, existing.Items))
}

// outdatedListeners returns the listeners that a pod serves although the spec has changed or removed them.
func outdatedListeners(snap observed.Snapshot, pod *corev1.Pod) []specs.ServedListener {
	wanted := snap.RS.EffectiveListeners()
	return slices.DeleteFunc(specs.ServedListeners(pod), func(served specs.ServedListener) bool {
		return slices.ContainsFunc(wanted, func(l hwv1alpha1.Listener) bool { return specs.Served(l).Equal(served) })
	})
}

// awaitsRestart reports whether a Service leads to a pod that serves an earlier form of its listener. Such a Service is
// left as it is: its clients still need it, and its new settings may rely on security that the pod does not have.
func awaitsRestart(snap observed.Snapshot, e endpoint) bool {
	outdated := func(id int32) bool {
		return slices.ContainsFunc(outdatedListeners(snap, snap.Pods[id]), func(l specs.ServedListener) bool { return l.Port == e.port && l.External })
	}
	if e.id == specs.Bootstrap {
		return slices.ContainsFunc(snap.PodIDs(), outdated)
	}
	return outdated(e.id)
}

// servedPorts returns the client ports of all existing pods.
func servedPorts(snap observed.Snapshot) (ports []int32) {
	for _, pod := range snap.Pods {
		for _, l := range specs.ServedListeners(pod) {
			ports = append(ports, l.Port)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// ensureExternal maintains one Service and adds it to assigned. A listener's brokers must precede its bootstrap Service.
func ensureExternal(ctx context.Context, api *kube.API, cache *NodeCache, snap observed.Snapshot, assigned Addresses, l hwv1alpha1.Listener, id int32) error {
	var e external
	switch {
	case !specs.UsesNodeAddress(l, id):
	case id == specs.Bootstrap:
		e.nodes = bootstrapNodes(snap, assigned, l.Port)
	default:
		if host := nodeAddress(ctx, api, cache, snap, l, snap.Pods[id]); host != "" {
			e.nodes = []string{host}
		}
		e.awaitsNode = len(e.nodes) == 0
	}
	wanted := specs.ExternalService(snap.RS, l, id)
	remember := func(service *corev1.Service) {
		if !specs.UsesNodeAddress(l, id) {
			return
		}
		e.recentNodes = withRecent(e.nodes, strings.Fields(service.Annotations[annotationRecentNodes]))
		if len(e.recentNodes) > 0 {
			metav1.SetMetaDataAnnotation(&wanted.ObjectMeta, annotationRecentNodes, strings.Join(e.recentNodes, " "))
		}
	}
	remember(wanted)
	// The address comes from the stored Service, because the API server may reject an update.
	stored := wanted
	exists, err := kube.Ensure(ctx, api, wanted, &corev1.Service{}, func(existing *corev1.Service) bool {
		stored = existing.DeepCopy()
		remember(existing)
		noteImmutableClass(api.Notes, l, existing)
		return specs.MergeExternalService(existing, wanted)
	})
	if !exists || stored.ResourceVersion == "" { // The latter is a Service that is being deleted.
		stored = nil
	}
	e.host, e.port = specs.ExternalAddress(l, id, stored)
	if l.Type.Routed() { // A generated host stays while its Route cannot be read.
		e.host = cmp.Or(e.host, publishedHost(snap, endpoint{l.Port, id}))
	}
	if id != specs.Bootstrap && len(e.nodes) > 0 {
		e.host, e.nodes = e.nodes[0], nil
	}
	assigned[endpoint{l.Port, id}] = e
	return err
}

// withRecent puts the current addresses in front of the earlier ones.
func withRecent(current, earlier []string) []string {
	all := slices.Concat(current, slices.DeleteFunc(earlier, func(host string) bool { return slices.Contains(current, host) }))
	return all[:min(len(all), maxRecentNodes)]
}

// bootstrapNodes returns the hosts of the first brokers of a NodePort listener. A broker without a pod counts with its
// previous node, so that a restart does not change the list.
func bootstrapNodes(snap observed.Snapshot, assigned Addresses, port int32) (hosts []string) {
	for _, id := range snap.BrokerIDs() {
		e := assigned[endpoint{port, id}]
		if e.awaitsNode && len(e.recentNodes) > 0 {
			e.host = e.recentNodes[0]
		}
		if e.host != "" && !slices.Contains(hosts, e.host) && len(hosts) < maxBootstrapNodes {
			hosts = append(hosts, e.host)
		}
	}
	return hosts
}

func noteImmutableClass(notes *findings.Log, l hwv1alpha1.Listener, existing *corev1.Service) {
	if l.Service == nil || l.Service.LoadBalancerClass == "" || existing.Spec.Type != corev1.ServiceTypeLoadBalancer {
		return
	}
	if class := existing.Spec.LoadBalancerClass; class == nil || *class != l.Service.LoadBalancerClass {
		notes.Skip("listener %s: Kubernetes cannot change the loadBalancerClass of Service %s: delete the Service to get a new load balancer", l.Name, existing.Name)
	}
}

// deleteUnusedServices deletes the Services of removed brokers and listeners once no pod needs them.
func deleteUnusedServices(ctx context.Context, api *kube.API, snap observed.Snapshot, assigned Addresses, existing []corev1.Service) error {
	for i := range existing {
		service := &existing[i]
		port, id, ours := specs.ExternalServiceOf(snap.RS, service)
		if _, wanted := assigned[endpoint{port, id}]; !ours || wanted || awaitsRestart(snap, endpoint{port, id}) {
			continue
		}
		if err := api.DeleteChild(ctx, service); err != nil {
			return err
		}
	}
	return nil
}
