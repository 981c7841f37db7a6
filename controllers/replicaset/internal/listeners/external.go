//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// +kubebuilder:rbac:groups="",resources=services,verbs=delete

// endpoint identifies a Service of an external listener. id is a broker's or specs.Bootstrap.
type endpoint struct{ port, id int32 }

// external is what a reconciliation found out about one Service of an external listener.
type external struct {
	// host and port are where clients reach the Service, as far as they are assigned. The bootstrap Service of a
	// NodePort listener has nodes instead of host.
	host  string
	port  int32
	nodes []string
	// awaitsNode means that host is missing because the broker's pod is not on a known Kubernetes node.
	awaitsNode bool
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

// reconcileListeners maintains the NetworkPolicy and the Services of external listeners, and records their addresses in f.
func (r *Reconciler) reconcileListeners(ctx context.Context, f *facts) error {
	if err := r.reconcileNetworkPolicy(ctx, f); err != nil {
		return err
	}
	f.external = map[endpoint]external{}
	for _, l := range specs.Listeners(f.rs) {
		if !specs.Served(l).External {
			continue
		}
		for _, id := range append(f.brokerIDs(), specs.Bootstrap) {
			if f.awaitsRestart(endpoint{l.Port, id}) {
				continue
			}
			if err := r.ensureExternal(ctx, f, l, id); err != nil {
				return err
			}
		}
	}
	return r.deleteUnusedServices(ctx, f)
}

// brokerIDs returns the IDs of all brokers, including those that are being removed, in ascending order.
func (f *facts) brokerIDs() (ids []int32) {
	for _, id := range sortedIDs(f.brokers()) {
		ids = append(ids, int32(id))
	}
	return ids
}

// outdatedListeners returns the listeners that a pod serves although the spec has changed or removed them.
func (f *facts) outdatedListeners(pod *corev1.Pod) []specs.ServedListener {
	wanted := specs.Listeners(f.rs)
	return slices.DeleteFunc(specs.ServedListeners(pod), func(served specs.ServedListener) bool {
		return slices.ContainsFunc(wanted, func(l hwv1alpha1.Listener) bool { return specs.Served(l).Equal(served) })
	})
}

// awaitsRestart reports whether a Service leads to a pod that serves an earlier form of its listener. Such a Service is
// left as it is: its clients still need it, and its new settings may rely on security that the pod does not have.
func (f *facts) awaitsRestart(e endpoint) bool {
	outdated := func(id int32) bool {
		return slices.ContainsFunc(f.outdatedListeners(f.found.pods[id]), func(l specs.ServedListener) bool { return l.Port == e.port && l.External })
	}
	if e.id == specs.Bootstrap {
		return slices.ContainsFunc(sortedIDs(f.found.pods), outdated)
	}
	return outdated(e.id)
}

// servedPorts returns the client ports of all existing pods.
func (f *facts) servedPorts() (ports []int32) {
	for _, pod := range f.found.pods {
		for _, l := range specs.ServedListeners(pod) {
			ports = append(ports, l.Port)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// ensureExternal maintains one Service. A listener's brokers must precede its bootstrap Service.
func (r *Reconciler) ensureExternal(ctx context.Context, f *facts, l hwv1alpha1.Listener, id int32) error {
	var e external
	switch {
	case !specs.UsesNodeAddress(l, id):
	case id == specs.Bootstrap:
		e.nodes = f.bootstrapNodes(l.Port)
	default:
		if host := r.nodeAddress(ctx, f, l, f.found.pods[id]); host != "" {
			e.nodes = []string{host}
		}
		e.awaitsNode = len(e.nodes) == 0
	}
	wanted := specs.ExternalService(f.rs, l, id)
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
	exists, err := ensure(ctx, r, f.rs, wanted, &corev1.Service{}, &f.problems, func(existing *corev1.Service) bool {
		stored = existing.DeepCopy()
		remember(existing)
		noteImmutableClass(f, l, existing)
		return specs.MergeExternalService(existing, wanted)
	})
	if !exists || stored.ResourceVersion == "" { // The latter is a Service that is being deleted.
		stored = nil
	}
	e.host, e.port = specs.ExternalAddress(l, id, stored)
	if id != specs.Bootstrap && len(e.nodes) > 0 {
		e.host, e.nodes = e.nodes[0], nil
	}
	f.external[endpoint{l.Port, id}] = e
	return err
}

// withRecent puts the current addresses in front of the earlier ones.
func withRecent(current, earlier []string) []string {
	all := slices.Concat(current, slices.DeleteFunc(earlier, func(host string) bool { return slices.Contains(current, host) }))
	return all[:min(len(all), maxRecentNodes)]
}

// bootstrapNodes returns the hosts of the first brokers of a NodePort listener. A broker without a pod counts with its
// previous node, so that a restart does not change the list.
func (f *facts) bootstrapNodes(port int32) (hosts []string) {
	for _, id := range f.brokerIDs() {
		e := f.external[endpoint{port, id}]
		if e.awaitsNode && len(e.recentNodes) > 0 {
			e.host = e.recentNodes[0]
		}
		if e.host != "" && !slices.Contains(hosts, e.host) && len(hosts) < maxBootstrapNodes {
			hosts = append(hosts, e.host)
		}
	}
	return hosts
}

func noteImmutableClass(f *facts, l hwv1alpha1.Listener, existing *corev1.Service) {
	if l.Service == nil || l.Service.LoadBalancerClass == "" || existing.Spec.Type != corev1.ServiceTypeLoadBalancer {
		return
	}
	if class := existing.Spec.LoadBalancerClass; class == nil || *class != l.Service.LoadBalancerClass {
		f.problems.skip("listener %s: Kubernetes cannot change the loadBalancerClass of Service %s: delete the Service to get a new load balancer", l.Name, existing.Name)
	}
}

// deleteUnusedServices deletes the Services of removed brokers and listeners once no pod needs them.
func (r *Reconciler) deleteUnusedServices(ctx context.Context, f *facts) error {
	var list corev1.ServiceList
	if err := r.Client.List(ctx, &list, client.InNamespace(f.rs.Namespace), client.MatchingLabels{specs.LabelReplicaSet: f.rs.Name}); err != nil {
		return fmt.Errorf("list Services of ReplicaSet %s: %w", client.ObjectKeyFromObject(f.rs), err)
	}
	for i := range list.Items {
		service := &list.Items[i]
		port, id, ours := specs.ExternalServiceOf(f.rs, service)
		if _, wanted := f.external[endpoint{port, id}]; !ours || wanted || f.awaitsRestart(endpoint{port, id}) {
			continue
		}
		if err := r.deleteChild(ctx, f, service); err != nil {
			return err
		}
	}
	return nil
}

// deleteChild deletes an object that the spec no longer has. It confirms the spec first, because a deleted load balancer
// loses its address.
func (r *Reconciler) deleteChild(ctx context.Context, f *facts, object client.Object) error {
	if !object.GetDeletionTimestamp().IsZero() {
		return nil
	}
	if err := r.checkCurrent(ctx, f.rs); err != nil {
		return err
	}
	_, err := f.problems.attempt(verbDelete, object, func() error {
		return r.Client.Delete(ctx, object, client.Preconditions{UID: new(object.GetUID())})
	})
	return err
}
