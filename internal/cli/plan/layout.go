package plan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// layout is where the nodes of a ReplicaSet run.
type layout struct {
	// nodes is ordered by ID.
	nodes []Node
	// idleHosts are Kubernetes nodes that exist and run none of the pods.
	idleHosts []string
}

// readLayout locates the nodes in the status, and the registered brokers that the ReplicaSet does not manage.
func readLayout(ctx context.Context, kube client.Reader, rs *resolved.ReplicaSet, image *metadata.Image) (layout, error) {
	pods, err := session.Pods(ctx, kube, rs)
	if err != nil {
		return layout{}, err
	}
	var l layout
	for _, status := range rs.Status.Nodes {
		node := Node{ID: status.ID, Pod: status.Pod}
		node.addZone(status.Rack)
		if i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Name == status.Pod }); i >= 0 && pods[i].Spec.NodeName != "" {
			if err := node.locate(ctx, kube, rs, &pods[i]); err != nil {
				return layout{}, err
			}
		}
		l.nodes = append(l.nodes, node)
	}
	for broker := range image.Brokers() {
		if id := int32(broker.ID); !slices.Contains(idsOf(l.nodes), id) {
			node := Node{ID: id}
			node.addZone(forecast.RackOf(image, id))
			l.nodes = append(l.nodes, node)
		}
	}
	slices.SortFunc(l.nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return l, nil
}

// locate sets the node's host and that host's zone and rack.
func (n *Node) locate(ctx context.Context, kube client.Reader, rs *resolved.ReplicaSet, pod *corev1.Pod) error {
	n.Host = pod.Spec.NodeName
	var host corev1.Node
	err := kube.Get(ctx, client.ObjectKey{Name: n.Host}, &host)
	forbidden := apierrors.IsForbidden(err)
	if forbidden {
		host.Labels = pod.Labels // Admission copies the zone to the pod.
	} else if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read Node %s: %w", n.Host, err)
	}
	rackKey := corev1.LabelTopologyZone
	if rs.Spec.Rack != nil {
		rackKey = rs.Spec.Rack.TopologyKey
	}
	n.addZone(host.Labels[rackKey])
	rackKnown := len(n.Zones) > 0
	n.addZone(host.Labels[corev1.LabelTopologyZone])
	n.zoneUnknown = forbidden && (!rackKnown || rackKey != corev1.LabelTopologyZone && host.Labels[corev1.LabelTopologyZone] == "")
	return nil
}

func (n *Node) addZone(zone string) {
	if zone != "" && !slices.Contains(n.Zones, zone) {
		n.Zones = append(n.Zones, zone)
	}
}

// findIdleHosts looks up the targets that may name a Kubernetes node without pods, whose loss is harmless.
func (l *layout) findIdleHosts(ctx context.Context, kube client.Reader, targets []string) error {
	for _, target := range targets {
		name := strings.TrimPrefix(target, kindHost+"/")
		if len(l.matches(kindHost, name)) > 0 || len(validation.IsDNS1123Subdomain(name)) > 0 {
			continue
		}
		switch err := kube.Get(ctx, client.ObjectKey{Name: name}, &corev1.Node{}); {
		case err == nil:
			l.idleHosts = append(l.idleHosts, name)
		case !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err):
			return fmt.Errorf("read Node %s: %w", name, err)
		}
	}
	return nil
}

// The kinds of target, as prefixes.
const (
	kindHost = "node"
	kindPod  = "pod"
	kindID   = "id"
	kindZone = "zone"
)

var kinds = []string{kindHost, kindPod, kindID, kindZone}

// names returns what a node is called by targets of a kind.
func (n Node) names(kind string) []string {
	all := map[string][]string{kindHost: {n.Host}, kindPod: {n.Pod}, kindID: {strconv.Itoa(int(n.ID))}, kindZone: slices.Clone(n.Zones)}
	return slices.DeleteFunc(all[kind], func(name string) bool { return name == "" })
}

func (l *layout) matches(kind, name string) []Node {
	return slices.DeleteFunc(slices.Clone(l.nodes), func(n Node) bool { return !slices.Contains(n.names(kind), name) })
}

// resolve returns the nodes that any of the targets names.
func (l *layout) resolve(targets []string) ([]Node, error) {
	var lost []int32
	for _, target := range targets {
		ids, err := l.resolveOne(target)
		if err != nil {
			return nil, err
		}
		lost = append(lost, ids...)
	}
	return slices.DeleteFunc(append([]Node{}, l.nodes...), func(n Node) bool { return !slices.Contains(lost, n.ID) }), nil
}

func (l *layout) resolveOne(target string) (ids []int32, err error) {
	candidates, name := kinds, target
	if kind, rest, found := strings.Cut(target, "/"); found && slices.Contains(kinds, kind) {
		candidates, name = []string{kind}, rest
	}
	matched := ""
	for _, kind := range candidates {
		found := idsOf(l.matches(kind, name))
		switch {
		case len(found) == 0 && (kind != kindHost || !slices.Contains(l.idleHosts, name)):
		case matched == "":
			matched, ids = kind, found
		case !slices.Equal(found, ids):
			return nil, session.Usagef("--lose %q is ambiguous; write %s/%s or %s/%s", target, matched, name, kind, name)
		}
	}
	unknown := slices.IndexFunc(l.nodes, func(n Node) bool { return n.zoneUnknown && !slices.Contains(ids, n.ID) })
	switch {
	case unknown >= 0 && (matched == kindZone || matched == "" && slices.Contains(candidates, kindZone)):
		return nil, fmt.Errorf("cannot tell whether pod %s is in %q, because you may not read its Node; get that permission, or name the pods", l.nodes[unknown].Pod, name)
	case matched == "":
		return nil, session.Usagef("--lose %q matches no Kubernetes node, pod, node ID or zone; the ReplicaSet runs on %s", target, strings.Join(l.targets(kindHost, kindZone), ", "))
	}
	return ids, nil
}

// targets returns all targets of some kinds, with their prefixes.
func (l *layout) targets(kinds ...string) (targets []string) {
	for _, kind := range kinds {
		for _, node := range l.nodes {
			for _, name := range node.names(kind) {
				targets = append(targets, kind+"/"+name)
			}
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

func idsOf(nodes []Node) (ids []int32) {
	for _, n := range nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

func completeTargets(s *session.Session) cobra.CompletionFunc {
	return s.Complete(func(ctx context.Context) ([]string, error) {
		rs, err := s.ReplicaSet(ctx, "")
		if err != nil {
			return nil, err
		}
		kube, err := s.Client()
		if err != nil {
			return nil, err
		}
		l, err := readLayout(ctx, kube, rs, metadata.Empty())
		return l.targets(kinds...), err
	})
}
