package v1alpha1_test

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestListenersAreValidated(t *testing.T) {
	listener := func(fields string) string {
		return "clientAccess: Open, networkPolicy: {}, listeners: [{name: a, port: 9096, " + fields + "}]"
	}
	typed := func(kind, fields string) string { return listener("tls: true, type: " + kind + ", " + fields) }
	oidc := func(fields string) string {
		return listener("tls: true, authentication: [OIDC], oidc: {" + fields + "}")
	}
	// The expected error by spec fields; empty if they are valid.
	cases := [][2]string{
		{"clientAccess: Open, listeners: [{name: a, port: 9092, tls: false}, {name: b, port: 9096, tls: false, authentication: [ScramSHA512]}]", ""},
		{"listeners: []", "listeners"},
		{"clientAccess: Open, listeners: [{name: a, port: 9096, tls: false}, {name: b, port: 9096, tls: false}]", "the same port"},
		{"clientAccess: Open, listeners: [{name: a, port: 9093, tls: false}, {name: b, port: 9095, tls: false}, {name: c, port: 9294, tls: false}]", ""},
		{"clientAccess: Open, listeners: [{name: a, port: 9094, tls: false}, {name: b, port: 9294, tls: false}]", "use 9293 to 9295 on the pods"},
		{"clientAccess: Open, listeners: [{name: a, port: 9092, tls: false, bootstrapAlias: a.b}]", "bootstrapAlias"},
		{"listeners: [{name: a, port: 9096, tls: true}], authorization: {mode: Enforce}", ""},
		{"listeners: [{name: a, port: 9096, tls: false, authentication: [ScramSHA512]}]", "set clientAccess to Open"},
		{"clientAccess: Authenticated, listeners: [{name: a, port: 9096, tls: true, authentication: [None]}]", "set clientAccess to Open"},
		{"authorization: {mode: Audit}", "set clientAccess to Open"},
		{"authorization: {mode: Disabled}", "set clientAccess to Open"},
		{"clientAccess: Open, authorization: {mode: Disabled}, listeners: [{name: a, port: 9096, tls: false, authentication: [None]}]", ""},
		{listener("tls: true, authentication: [None, ScramSHA512]"), "cannot be combined"},
		{"clientAccess: Open, listeners: [{name: a, port: 9096, tls: false, networkPolicyPeers: [{podSelector: {}}]}]", "require spec.networkPolicy"},
		{"pods: {env: [{name: HIGHWATER_CLIENT_LISTENER, value: a}]}", "reserved"},

		{listener("tls: true, authentication: [ScramSHA512, ScramSHA256, Plain, ServiceAccount], certificate: {name: a}"), ""},
		{listener("tls: true, authentication: [Certificate], clientCA: {name: a}"), ""},
		{listener("tls: false, authentication: [Plain]"), "require encryption"},
		{listener("tls: false, authentication: [ScramSHA512, ServiceAccount]"), "require encryption"},
		{listener("tls: false, authentication: [Certificate]"), "require encryption"},
		{listener("tls: true, authentication: [Certificate, Plain]"), "cannot be combined"},
		{listener("tls: false, certificate: {name: a}"), "only used with encryption"},
		{listener("tls: true, clientCA: {name: a}"), "only used for client certificates"},
		{listener("tls: true, issuer: {secret: {name: a}, keySecret: {name: b}}"), ""},
		{listener("tls: true, issuer: {secret: {name: a}}, certificate: {name: a}"), "keep one of the two"},
		{listener("tls: false, issuer: {secret: {name: a}}"), "issuer requires encryption"},
		{oidc("issuer: 'https://sso.example', audiences: [kafka], ca: {name: a, key: b.crt}, principal: {claim: azp, prefix: sso/}"), ""},
		{oidc("issuer: 'http://sso.example', keysURL: 'https://sso.example/keys', allowAnyAudience: true, principal: {claim: sub, prefix: ''}"), ""},
		{oidc("issuer: 'https://sso.example', audiences: [kafka]"), "need a prefix"},
		{oidc("issuer: 'https://sso.example', audiences: [kafka], principal: {claim: sub}"), "need a prefix"},
		{oidc("issuer: 'https://sso.example', audiences: [kafka], principal: {claim: sub, prefix: a}, fallbackPrincipal: {claim: azp}"), "need a prefix"},
		{oidc("issuer: 'http://sso.example', allowAnyAudience: true"), "set keysURL"},
		{oidc("issuer: a, keysURL: 'http://sso.example/keys', allowAnyAudience: true"), "oidc.keysURL"},
		{oidc("issuer: 'https://sso.example'"), "set audiences"},
		{oidc("issuer: 'https://sso.example', audiences: [kafka], allowAnyAudience: true"), "not both"},
		{listener("tls: true, authentication: [OIDC]"), "require each other"},
		{listener("tls: true, oidc: {issuer: 'https://sso.example', audiences: [kafka]}"), "require each other"},
		{listener("tls: true, bootstrap: {host: a}"), "do not apply to an Internal listener"},

		{typed("LoadBalancer", "service: {loadBalancerClass: a/b, loadBalancerSourceRanges: [192.0.2.0/24, '2001:db8::/32'], externalTrafficPolicy: Local}, "+
			"bootstrap: {host: '2001:db8::1', alternativeNames: [a.example], loadBalancerIP: 192.0.2.1}, brokers: [{id: 0, annotations: {a: b}}]"), ""},
		{typed("TLSRoute", "parentRefs: [{name: a, namespace: b, sectionName: c}], advertised: {host: 'k-{nodeId}.example'}"), ""},
		{typed("TLSRoute", "parentRefs: [{name: a}], bootstrap: {host: a}, brokers: [{id: 0, host: b}]"), ""},
		{typed("TLSRoute", "parentRefs: [{name: a}]"), "requires hosts"},
		{typed("TLSRoute", "advertised: {host: 'k-{nodeId}.example'}"), "require each other"},
		{typed("Route", "service: {labels: {a: b}}"), ""},
		{typed("Route", "parentRefs: [{name: a}]"), "require each other"},
		{typed("Route", "bootstrap: {nodePort: 31000}"), "require type NodePort or LoadBalancer"},
		{listener("tls: false, type: Route"), "TLS server name"},
		{typed("NodePort", "service: {firstNodePort: 31000}, advertised: {host: localhost}"), ""},
		{typed("ClusterIP", "advertised: {host: 'kafka-{nodeId}.example.com', port: 443}"), ""},
		{typed("ClusterIP", "advertised: {host: 192.0.2.1, firstPort: 9000}"), ""},
		{typed("ClusterIP", "advertised: {host: kafka.example.com, port: 443}"), "the same address"},
		{typed("ClusterIP", "advertised: {host: 'kafka-{id}.example.com'}"), "the only placeholder"},
		{typed("NodePort", "advertised: {host: 'kafka:9092'}"), "without a port"},
		{typed("NodePort", "bootstrap: {host: 'a,b'}"), "bootstrap.host"},
		{typed("NodePort", "advertised: {port: 1, firstPort: 2}"), "alternatives"},
		{typed("NodePort", "advertised: {firstPort: 65000}"), "leave room"},
		{typed("NodePort", "service: {loadBalancerSourceRanges: [192.0.2.0/24]}"), "require type LoadBalancer"},
		{typed("NodePort", "brokers: [{id: 0, loadBalancerIP: 192.0.2.1}]"), "require type LoadBalancer"},
		{typed("ClusterIP", "brokers: [{id: 0, nodePort: 31000}]"), "require type NodePort or LoadBalancer"},
		{typed("LoadBalancer", "advertised: {nodeAddressType: InternalIP}"), "requires type NodePort"},
		{typed("LoadBalancer", "service: {loadBalancerSourceRanges: [192.0.2.1]}"), "loadBalancerSourceRanges[0]"},

		{listener("tls: true, networkPolicyPeers: [{namespaceSelector: {}, podSelector: {matchLabels: {a: b}}}, {ipBlock: {cidr: 192.0.2.0/24}}]"), ""},
		{listener("tls: true, networkPolicyPeers: []"), "networkPolicyPeers"},
		{listener("tls: true, networkPolicyPeers: [{}]"), "a peer needs"},
		{"networkPolicy: {metricsPeers: [{podSelector: {}, ipBlock: {cidr: 192.0.2.0/24}}]}", "a peer needs"},
	}
	strict := client.WithFieldValidation(api, metav1.FieldValidationStrict)
	for _, c := range cases {
		fields, want := c[0], c[1]
		err := strict.Create(t.Context(), object(t, "ReplicaSet", "listeners", replicaSet+", "+fields), client.DryRunAll)
		if want == "" && err != nil || want != "" && (!apierrors.IsInvalid(err) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want error %q", fields, err, want)
		}
	}
}
