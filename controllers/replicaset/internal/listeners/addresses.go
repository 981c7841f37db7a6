package listeners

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
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// nodeAddressTTL is how long the addresses of a Kubernetes node are reused. The operator may get Nodes, but not watch them.
const nodeAddressTTL = time.Minute

// NodeCache caches the addresses of Kubernetes nodes by name. The zero value is ready for concurrent use.
type NodeCache struct {
	mu  sync.Mutex
	all map[string]nodeAddressEntry
}

type nodeAddressEntry struct {
	addresses []corev1.NodeAddress
	forbidden bool
	readAt    time.Time
}

func (c *NodeCache) get(ctx context.Context, live client.Reader, name string, now time.Time) (nodeAddressEntry, error) {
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
func nodeAddress(ctx context.Context, api *kube.API, cache *NodeCache, snap observed.Snapshot, l hwv1alpha1.Listener, pod *corev1.Pod) string {
	if pod == nil || pod.Spec.NodeName == "" {
		return ""
	}
	node, err := cache.get(ctx, api.Live, pod.Spec.NodeName, snap.Now)
	if err != nil {
		logf.FromContext(ctx).Error(err, "failed to read the address of a Node; retrying", "node", pod.Spec.NodeName)
		api.Notes.RecheckAfter(findings.ActivePoll)
		return ""
	}
	if a := l.Advertised; node.forbidden && a != nil && a.NodeAddressType != "" && a.NodeAddressType != corev1.NodeInternalIP {
		api.Notes.Skip("listener %s: pod %s advertises its hostIP because the operator is not allowed to read Nodes: "+
			"grant it get on nodes, or replace advertised.nodeAddressType with advertised.host", l.Name, pod.Name)
	}
	return cmp.Or(specs.NodeAddress(l, node.addresses), pod.Status.HostIP)
}

// Advertise passes each pod the addresses of its external listeners. It must follow the certificates, which
// have to be valid for an address before a client learns of it.
func Advertise(ctx context.Context, api *kube.API, snap observed.Snapshot, assigned Addresses) error {
	if slices.ContainsFunc(snap.RS.Spec.DeclaredListeners(), func(l hwv1alpha1.Listener) bool { return l.Type == hwv1alpha1.ListenerNodePort }) {
		api.Notes.RecheckAfter(nodeAddressTTL)
	}
	for _, id := range snap.PodIDs() {
		pod := snap.Pods[id]
		if !observed.IsLive(pod) {
			continue
		}
		changed := pod.DeepCopy()
		for _, l := range specs.ServedListeners(pod) {
			key := specs.AdvertisedAnnotation(l.Port)
			switch e, managed := assigned[endpoint{l.Port, id}]; {
			case !l.External || e.awaitsNode:
			case managed:
				metav1.SetMetaDataAnnotation(&changed.ObjectMeta, key, cmp.Or(specs.JoinAddress(e.host, e.port), nodeapi.AddressPending))
			case pod.Annotations[key] == "": // The listener has changed since the pod was created.
				metav1.SetMetaDataAnnotation(&changed.ObjectMeta, key, nodeapi.AddressPending)
			}
		}
		if maps.Equal(changed.Annotations, pod.Annotations) {
			continue
		}
		// The lock keeps the address of a cached pod from reaching its successor on another Node.
		patch := client.MergeFromWithOptions(pod, client.MergeFromWithOptimisticLock{})
		if _, err := api.Attempt(findings.Annotate, pod, func() error { return api.Client.Patch(ctx, changed, patch) }); err != nil {
			return err
		}
	}
	return nil
}

// ClientHosts returns, by port, the DNS names and IP addresses at which clients reach a broker on its external TLS listeners.
func ClientHosts(snap observed.Snapshot, assigned Addresses, id int32) map[int32][]string {
	hosts := map[int32][]string{}
	for _, l := range snap.RS.EffectiveListeners() {
		if !l.TLS {
			continue
		}
		for _, e := range []external{assigned[endpoint{l.Port, id}], assigned[endpoint{l.Port, specs.Bootstrap}]} {
			hosts[l.Port] = append(append(hosts[l.Port], e.host), e.recentNodes...)
		}
		if l.Bootstrap != nil {
			for _, name := range l.Bootstrap.AlternativeNames {
				hosts[l.Port] = append(hosts[l.Port], string(name))
			}
		}
	}
	// Clients keep using the published addresses while a listener changes or is being removed.
	pod := snap.Pods[id]
	for _, l := range specs.ServedListeners(pod) {
		if !l.External || !l.TLS {
			continue
		}
		previous := previousListener(snap.RS, l.Port)
		for _, address := range append(strings.Split(previous.Bootstrap, ","), pod.Annotations[specs.AdvertisedAnnotation(l.Port)]) {
			host, _, _ := net.SplitHostPort(address) // It is empty for a pending address.
			hosts[l.Port] = append(hosts[l.Port], host)
		}
	}
	for port, names := range hosts {
		slices.Sort(names)
		hosts[port] = slices.DeleteFunc(slices.Compact(names), func(host string) bool { return host == "" })
	}
	return hosts
}

// ExternalHosts returns, by listener port, the hosts of a broker's Service and of the bootstrap Service. A host that is
// not assigned is empty.
func ExternalHosts(snap observed.Snapshot, assigned Addresses, id int32) map[int32][]string {
	hosts := map[int32][]string{}
	for _, l := range snap.RS.EffectiveListeners() {
		bootstrap := assigned[endpoint{l.Port, specs.Bootstrap}]
		hosts[l.Port] = append([]string{assigned[endpoint{l.Port, id}].host, bootstrap.host}, bootstrap.nodes...)
	}
	return hosts
}
