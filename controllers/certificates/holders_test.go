package certificates

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestAnIssuersCertificateKeepsTheServedNamesWhileTheTypeChanges(t *testing.T) {
	rs := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "logs"}}
	internal := hwv1alpha1.Listener{Port: 9096, TLS: true, Type: hwv1alpha1.ListenerInternal}
	external := hwv1alpha1.Listener{Port: 9096, TLS: true, Type: hwv1alpha1.ListenerLoadBalancer}
	for _, c := range []struct {
		served, wanted hwv1alpha1.Listener
		namesPod       bool
	}{{external, internal, true}, {internal, external, true}, {external, external, false}} {
		broker, before := specs.Node{Role: hwv1alpha1.RoleData}, rs.DeepCopy()
		before.Spec.Listeners = &[]hwv1alpha1.Listener{c.served}
		pod, err := specs.Pod(before, broker, specs.Identity{}, "image")
		if err != nil {
			t.Fatal(err)
		}
		hosts := hostsForIssuer(rs, Node{
			Node:              broker,
			Pod:               pod,
			ClientHostsByPort: map[int32][]string{9096: {"kafka.corp.example"}},
		}, c.wanted)
		if !slices.Contains(hosts, "kafka.corp.example") || slices.Contains(hosts, specs.Host(rs, 0)) != c.namesPod {
			t.Errorf("from %s to %s: got %v", c.served.Type, c.wanted.Type, hosts)
		}
	}
}
