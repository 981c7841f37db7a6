//go:build ignore

package replicaset

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	logf "sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/addressfile"
)

// nodeAddressTTL is how long the addresses of a Kubernetes node are reused. The operator may get Nodes, but not watch them.
const nodeAddressTTL = time.Minute

// nodeAddresses caches the addresses of Kubernetes nodes by name.
type nodeAddresses struct {
	mu  sync.Mutex
	all map[string]nodeAddressEntry
}

type nodeAddressEntry struct {
	addresses []corev1.NodeAddress
	forbidden bool
	readAt    time.Time
}

func (c *nodeAddresses) get(ctx context.Context, live client.Reader, name string, now time.Time) (nodeAddressEntry, error) {
	c.mu.Lock()
	maps.DeleteFunc(c.all, func(_ string, e nodeAddressEntry) bool { return now.Sub(e.readAt) >= nodeAddressTTL })
	entry, cached := c.all[name]
	c.mu.Unlock()
	if cached {
		return entry, nil
	}
	var node corev1.Node
	err := live.Get(ctx, client.ObjectKey{Name: name}, &node)
	entry = nodeAddressEntry{addresses: node.Status.Addresses, forbidden: apierrors.IsForbidden(err), readAt: now}
	if !entry.forbidden && len(entry.addresses) == 0 {
		return entry, client.IgnoreNotFound(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil {
		c.all = map[string]nodeAddressEntry{}
	}
	c.all[name] = entry
	return entry, nil
}

// nodeAddress returns the address of the Kubernetes node that runs a pod, or "" if it is not known.
func (r *Reconciler) nodeAddress(ctx context.Context, f *facts, l hwv1alpha1.Listener, pod *corev1.Pod) string {
	if pod == nil || pod.Spec.NodeName == "" {
		return ""
	}
	node, err := r.nodeAddresses.get(ctx, r.Live, pod.Spec.NodeName, f.problems.now)
	if err != nil {
		logf.FromContext(ctx).Error(err, "failed to read the address of a Node; retrying", "node", pod.Spec.NodeName)
		f.ops.recheckAfter(activePoll)
		return ""
	}
	if a := l.Advertised; node.forbidden && a != nil && a.NodeAddressType != "" && a.NodeAddressType != corev1.NodeInternalIP {
		f.problems.skip("listener %s: pod %s advertises its hostIP because the operator is not allowed to read Nodes: "+
			"grant it get on nodes, or replace advertised.nodeAddressType with advertised.host", l.Name, pod.Name)
	}
	return cmp.Or(specs.NodeAddress(l, node.addresses), pod.Status.HostIP)
}

// advertiseAddresses passes each pod the addresses of its external listeners. It must follow the certificates, which
// have to be valid for an address before a client learns of it.
func (r *Reconciler) advertiseAddresses(ctx context.Context, f *facts) error {
	if slices.ContainsFunc(f.rs.Spec.DeclaredListeners(), func(l hwv1alpha1.Listener) bool { return l.Type == hwv1alpha1.ListenerNodePort }) {
		f.ops.recheckAfter(nodeAddressTTL)
	}
	for _, id := range sortedIDs(f.found.pods) {
		pod := f.found.pods[id]
		if !isLive(pod) {
			continue
		}
		changed := pod.DeepCopy()
		for _, l := range specs.ServedListeners(pod) {
			key := specs.AdvertisedAnnotation(l.Port)
			switch e, managed := f.external[endpoint{l.Port, id}]; {
			case !l.External || e.awaitsNode:
			case managed:
				metav1.SetMetaDataAnnotation(&changed.ObjectMeta, key, cmp.Or(specs.JoinAddress(e.host, e.port), addressfile.Pending))
			case pod.Annotations[key] == "": // The listener has changed since the pod was created.
				metav1.SetMetaDataAnnotation(&changed.ObjectMeta, key, addressfile.Pending)
			}
		}
		if maps.Equal(changed.Annotations, pod.Annotations) {
			continue
		}
		// The lock keeps the address of a cached pod from reaching its successor on another Node.
		patch := client.MergeFromWithOptions(pod, client.MergeFromWithOptimisticLock{})
		if _, err := f.problems.attempt(verbAnnotate, pod, func() error { return r.Client.Patch(ctx, changed, patch) }); err != nil {
			return err
		}
	}
	return nil
}

// clientHosts returns the DNS names and IP addresses at which clients reach a broker on its external TLS listeners.
func (f *facts) clientHosts(id int32) []string {
	var hosts []string
	for _, l := range specs.Listeners(f.rs) {
		if !l.TLS {
			continue
		}
		for _, e := range []external{f.external[endpoint{l.Port, id}], f.external[endpoint{l.Port, specs.Bootstrap}]} {
			hosts = append(append(hosts, e.host), e.recentNodes...)
		}
		if l.Bootstrap != nil {
			for _, name := range l.Bootstrap.AlternativeNames {
				hosts = append(hosts, string(name))
			}
		}
	}
	// Clients keep using the published addresses while a listener changes or is being removed.
	pod := f.found.pods[id]
	for _, l := range specs.ServedListeners(pod) {
		if !l.External || !l.TLS {
			continue
		}
		previous := previousListener(f.rs, l.Port)
		for _, address := range append(strings.Split(previous.Bootstrap, ","), pod.Annotations[specs.AdvertisedAnnotation(l.Port)]) {
			host, _, _ := net.SplitHostPort(address) // It is empty for a pending address.
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(host string) bool { return host == "" })
}
