package specs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestListenerFlags(t *testing.T) {
	rs := with(t, set(nil), `listeners: [
		{name: outside, port: 9097, type: NodePort, tls: true, authentication: [Certificate]},
		{name: tls, port: 9096, tls: true, authentication: [ServiceAccount, ScramSHA512, ScramSHA256, Plain]},
		{name: sso, port: 9093, tls: true, authentication: [OIDC]},
		{name: plain, port: 9092, tls: false}]`)
	got := slices.DeleteFunc(pod(t, rs, 1, true).Spec.Containers[0].Command, func(arg string) bool {
		return !strings.HasPrefix(arg, "--client-listener=") && !strings.Contains(arg, "-external=")
	})
	want := []string{
		"--client-listener=name=EXTERNAL,address=0.0.0.0:9092,advertised=logs-1.logs-nodes.team.svc:9092",
		"--client-listener=name=CLIENT_9093,address=0.0.0.0:9293,advertised=logs-1.logs-nodes.team.svc:9293,tls=true," +
			"oidc-file=/etc/highwater-tls/client_9093-oidc.json,oidc-keys-file=/var/lib/highwater/client_9093-oidc-keys.json",
		"--client-listener=name=CLIENT_9096,address=0.0.0.0:9096,advertised=logs-1.logs-nodes.team.svc:9096,tls=true," +
			"mechanism=PLAIN,mechanism=SCRAM-SHA-256,mechanism=SCRAM-SHA-512,mechanism=OAUTHBEARER",
		"--client-listener=name=CLIENT_9097,address=0.0.0.0:9097,advertised-file=/etc/podinfo/advertised-9097,tls=true,client-certificates=true",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(pod(t, set(nil), 1000, true), pod(t, rs, 1000, true)); diff != "" {
		t.Errorf("listeners change a voter's pod:\n%s", diff)
	}
}

func TestAListenerOnANodesPortNeverLeadsToThatPort(t *testing.T) {
	for _, listeners := range []string{
		"{name: a, port: 9093, tls: false, bootstrapAlias: old}",
		"{name: a, port: 9094, tls: false, type: NodePort}, {name: b, port: 9095, tls: false, bootstrapAlias: old}",
	} {
		rs := with(t, set(nil), "networkPolicy: {}, listeners: ["+listeners+"]")
		targets := map[string]int32{}
		for _, port := range pod(t, rs, 0, true).Spec.Containers[0].Ports {
			targets[port.Name], targets[fmt.Sprint(port.ContainerPort)] = port.ContainerPort, port.ContainerPort
		}
		services := append(specs.AliasServices(rs), specs.BootstrapService(rs), specs.ExternalService(rs, rs.EffectiveListeners()[0], 0))
		for _, service := range services {
			for _, port := range service.Spec.Ports {
				if got := targets[port.TargetPort.String()]; got != port.Port+200 {
					t.Errorf("%s: port %d of Service %s leads to %d", listeners, port.Port, service.Name, got)
				}
			}
		}
		policy, err := specs.NetworkPolicy(rs, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, rule := range policy.Spec.Ingress {
			if port := rule.Ports[0].Port.IntVal; len(rule.From) == 0 && port <= specs.PortHTTP {
				t.Errorf("%s: the NetworkPolicy opens port %d to everyone", listeners, port)
			}
		}
	}
}

func TestOnlyWhatAPodServesRestartsIt(t *testing.T) {
	const base = "{name: a, port: 9096, type: NodePort, tls: true, authentication: [Plain, ScramSHA512]}"
	for _, c := range []struct {
		before, after string
		restarts      bool
	}{
		{"", "{name: plain, port: 9092, type: Internal, tls: false}", false},
		{base, "{name: b, port: 9096, type: LoadBalancer, tls: true, authentication: [ScramSHA512, Plain], advertised: {port: 443}}", false},
		{"", "{name: plain, port: 9092, tls: false, authentication: [ScramSHA512]}", true},
		{"", "{name: plain, port: 9092, type: ClusterIP, tls: false}", true},
		{base, base + ", {name: b, port: 9092, tls: false}", true},
		{base, strings.Replace(base, "Plain, ", "", 1), true},
	} {
		before, after := with(t, set(nil), "listeners: ["+c.before+"]"), with(t, set(nil), "listeners: ["+c.after+"]")
		restarts := !specs.UpToDate(after, nodeOf(after, 0), pod(t, before, 0, true))
		causes := specs.RestartCauses(before, nodeOf(before, 0), after, nodeOf(after, 0))
		if restarts != c.restarts || slices.Contains(causes, "spec.listeners") != c.restarts {
			t.Errorf("%s to %s: restarts %t, causes %v", c.before, c.after, restarts, causes)
		}
	}
}

func TestAPodsCommandShowsTheListenersThatItServes(t *testing.T) {
	rs := with(t, set(nil), `tls: {}, listeners: [{name: a, port: 9092, tls: false, authentication: [ScramSHA256]},
		{name: b, port: 9093, type: NodePort, tls: true, authentication: [Certificate]}, {name: c, port: 9099, tls: false},
		{name: d, port: 65535, tls: true, authentication: [ServiceAccount, ScramSHA512, Plain, OIDC]}]`)
	broker := pod(t, rs, 0, true)
	clear(broker.Annotations)
	got := specs.ServedListeners(broker)
	if !slices.EqualFunc(got, rs.EffectiveListeners(), func(s specs.ServedListener, l hwv1alpha1.Listener) bool { return s.Equal(specs.Served(l)) }) {
		t.Errorf("got %+v", got)
	}
}

func TestExternalServicesSelectOnlyPodsWithTheExternalListener(t *testing.T) {
	internal := with(t, set(nil), "listeners: [{name: a, port: 9096, tls: false}]")
	rs := with(t, set(nil), "listeners: [{name: a, port: 9096, type: NodePort, tls: true}]")
	repaired := pod(t, rs, 1, true)
	clear(repaired.Labels)
	specs.Repair(rs, nodeOf(rs, 1), repaired)
	for id, want := range map[int32]string{0: "[true false false false]", 1: "[false true false false]", specs.Bootstrap: "[true true false false]"} {
		selector := labels.SelectorFromSet(specs.ExternalService(rs, rs.Spec.DeclaredListeners()[0], id).Spec.Selector)
		var got []bool
		for _, p := range []*corev1.Pod{pod(t, rs, 0, true), repaired, pod(t, internal, 0, true), pod(t, rs, 1000, true)} {
			got = append(got, selector.Matches(labels.Set(p.Labels)))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("Service %d selects %v, want %s", id, got, want)
		}
	}
	rs.Name = strings.Repeat("n", 50)
	if errs := validation.IsDNS1035Label(specs.ExternalServiceName(rs, 65535, 999)); len(errs) > 0 {
		t.Error(errs)
	}
}

func TestExternalAddress(t *testing.T) {
	balanced := []corev1.LoadBalancerIngress{{IP: "2001:db8::1"}}
	for _, c := range []struct {
		fields  string
		id      int32
		ingress []corev1.LoadBalancerIngress
		want    string
	}{
		{"type: ClusterIP", 2, nil, "logs-9096-2.team.svc:9096"},
		{"type: ClusterIP, advertised: {host: 'k{nodeId}.example', port: 443}", 2, nil, "k2.example:443"},
		{"type: ClusterIP, advertised: {host: 'k{nodeId}.example', port: 443}", specs.Bootstrap, nil, "logs-9096.team.svc:9096"},
		{"type: ClusterIP, bootstrap: {host: k.example, port: 443}", specs.Bootstrap, nil, "k.example:443"},
		{"type: ClusterIP, advertised: {host: proxy, firstPort: 7000}, brokers: [{id: 1, port: 1}]", 2, nil, "proxy:7002"},
		{"type: ClusterIP, advertised: {host: proxy, firstPort: 7000}, brokers: [{id: 2, host: own}]", 2, nil, "own:7002"},
		{"type: NodePort, advertised: {host: localhost}, service: {firstNodePort: 31000}", 2, nil, "localhost:31002"},
		{"type: LoadBalancer", 2, nil, ""},
		{"type: LoadBalancer, advertised: {host: 'k{nodeId}.example', port: 443}", 2, nil, ""},
		{"type: LoadBalancer", 2, balanced, "[2001:db8::1]:9096"},
		{"type: LoadBalancer", 2, []corev1.LoadBalancerIngress{{IP: "192.0.2.1", Hostname: "lb.example"}}, "lb.example:9096"},
		{"type: LoadBalancer, advertised: {host: 'k{nodeId}.example'}", 2, balanced, "k2.example:9096"},
	} {
		rs := with(t, set(nil), "listeners: [{name: a, port: 9096, tls: true, "+c.fields+"}]")
		service := specs.ExternalService(rs, rs.Spec.DeclaredListeners()[0], c.id)
		service.Status.LoadBalancer.Ingress = c.ingress
		if got := specs.JoinAddress(specs.ExternalAddress(rs.Spec.DeclaredListeners()[0], c.id, service)); got != c.want {
			t.Errorf("%s, ID %d: got %q, want %q", c.fields, c.id, got, c.want)
		}
	}
}

func TestMergeRemovesOnlyWhatTheSpecHadSet(t *testing.T) {
	build := func(fields string) *corev1.Service {
		rs := with(t, set(nil), "listeners: [{name: a, port: 9096, tls: true, type: LoadBalancer, "+fields+"}]")
		return specs.ExternalService(rs, rs.Spec.DeclaredListeners()[0], 1)
	}
	byOthers := func(s *corev1.Service) *corev1.Service {
		s.Labels["other"], s.Annotations["other"] = "a", "b"
		s.Spec.ClusterIP, s.Spec.Ports[0].NodePort, s.Spec.LoadBalancerClass = "192.0.2.1", 31234, new("webhook")
		s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
		return s
	}
	const first = `service: {labels: {tier: a, app.kubernetes.io/managed-by: me}, annotations: {dns: 'k{nodeId}', zone: all},
		loadBalancerSourceRanges: [192.0.2.0/24]}, brokers: [{id: 1, annotations: {zone: own}}]`
	existing := byOthers(build(first))
	if a := existing.Annotations; a["dns"] != "k1" || a["zone"] != "own" || existing.Labels["app.kubernetes.io/managed-by"] != specs.ManagedBy {
		t.Errorf("labels %v, annotations %v", existing.Labels, a)
	}
	if specs.MergeExternalService(existing, build(first)) {
		t.Error("an unchanged spec changes the Service")
	}
	changed := specs.MergeExternalService(existing, build(""))
	if diff := cmp.Diff(byOthers(build("")), existing); !changed || diff != "" {
		t.Errorf("changed %t:\n%s", changed, diff)
	}
}
