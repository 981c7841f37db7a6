package listeners

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// snapshotWith has the listeners of spec, and one broker for each of pods, which was created with those listeners.
func snapshotWith(t *testing.T, spec string, pods ...string) observed.Snapshot {
	t.Helper()
	build := func(listeners string) *resolved.ReplicaSet {
		rs := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "logs", Namespace: "team", UID: "uid"}}
		rs.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen
		if err := yaml.UnmarshalStrict([]byte("["+listeners+"]"), &rs.Spec.Listeners); err != nil {
			t.Fatal(err)
		}
		return rs
	}
	snap := observed.Snapshot{RS: build(spec), Pods: map[int32]*corev1.Pod{}}
	for id, listeners := range pods {
		node := specs.Node{ID: int32(id), Role: hwv1alpha1.RoleData}
		pod, err := specs.Pod(build(listeners), node, specs.Identity{}, "image")
		if err != nil {
			t.Fatal(err)
		}
		snap.Nodes, snap.Pods[node.ID] = append(snap.Nodes, node), pod
	}
	return snap
}

func TestListenerStatusFollowsThePods(t *testing.T) {
	const (
		plain   = "{name: plain, port: 9092, tls: false}"
		secured = "{name: plain, port: 9092, tls: true}"
		tls     = "{name: tls, port: 9096, tls: true}"
		moved   = "{name: internal, port: 9096, tls: false}"
		both    = tls + ", " + plain
	)
	for name, c := range map[string]struct {
		spec string
		pods []string
		want string
	}{
		"default":             {"", []string{"", ""}, "internal :9092"},
		"no pods":             {both, nil, "tls :9096 Ready TLS; plain :9092 Ready"},
		"being added":         {both, []string{both, ""}, "plain :9092 Ready; tls Pending TLS"},
		"added":               {both, []string{both, both}, "tls :9096 Ready TLS; plain :9092 Ready"},
		"being removed":       {tls, []string{tls, both}, "tls :9096 Ready TLS; internal :9092 Removing"},
		"being secured":       {secured, []string{secured, plain}, "plain :9092 Changing"},
		"secured":             {secured, []string{secured, secured}, "plain :9092 Ready TLS"},
		"name reused":         {moved, []string{"", ""}, "port-9092 :9092 Removing; internal Pending"},
		"back to the default": {"", []string{"", both}, "internal :9092 Ready; port-9096 :9096 Removing TLS"},
	} {
		snap := snapshotWith(t, c.spec, c.pods...)
		snap.RS.Status.Listeners = []hwv1alpha1.ListenerStatus{{Name: "internal", Bootstrap: specs.BootstrapAddress(snap.RS)}}
		var entries []string
		for _, s := range Statuses(snap, Addresses{}) {
			entry := fmt.Sprint(s.Name, " ", strings.TrimPrefix(s.Bootstrap, "logs-bootstrap.team.svc"), " ", s.State)
			if s.Security != nil && s.Security.TLS {
				entry += " TLS"
			}
			entries = append(entries, strings.Join(strings.Fields(entry), " "))
		}
		if got := strings.Join(entries, "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestNodeAddressIsTheHostIPWithoutAccessToNodes(t *testing.T) {
	const listener = "{name: a, port: 9096, type: NodePort, tls: true, advertised: {nodeAddressType: ExternalIP}}"
	snap := snapshotWith(t, listener, listener)
	pod := snap.Pods[0]
	pod.Spec.NodeName, pod.Status.HostIP = "host", "192.0.2.7"
	node := &fixture.OneNode{Err: apierrors.NewServiceUnavailable("try again")}
	api, cache := fixture.API(snap.RS, nil, node), &NodeCache{}
	if got := nodeAddress(t.Context(), api, cache, snap, snap.RS.Spec.DeclaredListeners()[0], pod); got != "" {
		t.Errorf("got %q after a transient error", got)
	}
	node.Err, node.Reads = apierrors.NewForbidden(corev1.Resource("nodes"), "host", errors.New("denied")), 0
	for _, elapsed := range []time.Duration{0, nodeAddressTTL - 1, nodeAddressTTL} {
		api.Notes, snap.Now = &findings.Log{}, time.Unix(1e9, 0).Add(elapsed)
		if got := nodeAddress(t.Context(), api, cache, snap, snap.RS.Spec.DeclaredListeners()[0], pod); got != pod.Status.HostIP || len(api.Notes.Skipped) != 1 {
			t.Errorf("got %q and the reports %q", got, api.Notes.Skipped)
		}
	}
	if node.Reads != 2 {
		t.Errorf("read the Node %d times, want 2", node.Reads)
	}
}

func TestMovedBrokerAdvertisesItsNewNodeAndKeepsItsOldName(t *testing.T) {
	const listener = "{name: a, port: 9096, type: NodePort, tls: true, service: {firstNodePort: 31000}, bootstrap: {nodePort: 30999, alternativeNames: [k.example]}}"
	node := func(name string, addresses ...corev1.NodeAddress) *corev1.Node {
		return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{Addresses: addresses}}
	}
	server := fake.NewClientBuilder().WithObjects(
		node("old", corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: "10.0.0.1"}, corev1.NodeAddress{Type: corev1.NodeExternalIP, Address: "192.0.2.1"}),
		node("new", corev1.NodeAddress{Type: corev1.NodeHostName, Address: "new"}, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: "10.0.0.2"}),
	).Build()
	cache := &NodeCache{}
	for _, step := range []struct {
		node, advertised, bootstrap string
		names                       []string
	}{
		{"old", "192.0.2.1:31000", "192.0.2.1:30999", []string{"192.0.2.1", "k.example"}},
		{"", "", "192.0.2.1:30999", []string{"192.0.2.1", "k.example"}},
		{"new", "10.0.0.2:31000", "10.0.0.2:30999", []string{"10.0.0.2", "192.0.2.1", "k.example"}},
	} {
		snap := snapshotWith(t, listener, listener)
		pod := snap.Pods[0]
		pod.Spec.NodeName = step.node
		ctx, api, assigned := t.Context(), fixture.API(snap.RS, server, server), Addresses{}
		if err := errors.Join(server.Create(ctx, pod), ensureExternal(ctx, api, cache, snap, assigned, snap.RS.Spec.DeclaredListeners()[0], 0),
			ensureExternal(ctx, api, cache, snap, assigned, snap.RS.Spec.DeclaredListeners()[0], specs.Bootstrap), Advertise(ctx, api, snap, assigned),
			server.Get(ctx, client.ObjectKeyFromObject(pod), pod), server.Delete(ctx, pod)); err != nil {
			t.Fatal(err)
		}
		advertised, bootstrap := pod.Annotations[specs.AdvertisedAnnotation(9096)], Statuses(snap, assigned)[0].Bootstrap
		if names := ClientHosts(snap, assigned, 0)[9096]; advertised != step.advertised || bootstrap != step.bootstrap || !slices.Equal(names, step.names) {
			t.Errorf("got %q, %q and %q, want %+v", advertised, bootstrap, names, step)
		}
	}
}
