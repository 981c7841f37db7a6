package specs_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/controllers/specs"
)

func TestNetworkPolicy(t *testing.T) {
	rs := with(t, set(nil), `
		networkPolicy: {metricsPeers: [{namespaceSelector: {}}], adminPeers: [{ipBlock: {cidr: 192.0.2.0/24, except: [192.0.2.1/32]}}]},
		listeners: [{name: a, port: 9096, tls: true}, {name: b, port: 9092, tls: false, networkPolicyPeers: [{podSelector: {}}]}]`)
	got, err := specs.NetworkPolicy(rs, &specs.OperatorPods{Namespace: "system", Labels: map[string]string{"app": "operator"}})
	if err != nil {
		t.Fatal(err)
	}
	var want networkingv1.NetworkPolicySpec
	if err := yaml.UnmarshalStrict([]byte(`
podSelector: &nodes {matchLabels: {app.kubernetes.io/name: highwater, replication.highwater.dev/replicaset: logs}}
policyTypes: [Ingress]
ingress:
- ports: [{protocol: TCP, port: 9093}, {protocol: TCP, port: 9094}, {protocol: TCP, port: 9095}, {protocol: TCP, port: 15008}]
  from:
  - podSelector: *nodes
  - {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: system}}, podSelector: {matchLabels: {app: operator}}}
  - ipBlock: {cidr: 192.0.2.0/24, except: [192.0.2.1/32]}
- {ports: [{protocol: TCP, port: 9095}], from: [{namespaceSelector: {}}]}
- {ports: [{protocol: TCP, port: 9096}]}
- {ports: [{protocol: TCP, port: 9092}], from: [{podSelector: {}}]}
`), &want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got.Spec); diff != "" {
		t.Error(diff)
	}
}

func TestMeshPeersReachOnlyTheTunnel(t *testing.T) {
	for listenerPort, want := range map[string]map[string][]int32{
		"9092":  {"admin": {9093, 9094, 9095, 15008}, "mesh": {15008}, "client": {9092}},
		"15008": {"admin": {9093, 9094, 9095}, "client": {15008}},
	} {
		peers := func(app string) string { return "[{podSelector: {matchLabels: {app: " + app + "}}}]" }
		policy, err := specs.NetworkPolicy(with(t, set(nil), "networkPolicy: {adminPeers: "+peers("admin")+", meshPeers: "+peers("mesh")+
			"}, listeners: [{name: a, tls: false, port: "+listenerPort+", networkPolicyPeers: "+peers("client")+"}]"), nil)
		if err != nil {
			t.Fatal(err)
		}
		got := map[string][]int32{}
		for _, rule := range policy.Spec.Ingress {
			app := rule.From[len(rule.From)-1].PodSelector.MatchLabels["app"]
			for _, port := range rule.Ports {
				got[app] = append(got[app], port.Port.IntVal)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("with a listener on port %s: %s", listenerPort, diff)
		}
	}
}
