package v1alpha1_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	passwordUser    = partition + "authentication: {type: Password}, "
	certificateUser = partition + "authentication: {type: Certificate}, "
	externalUser    = partition + "authentication: {type: External}, "
	accountUser     = partition + "authentication: {type: ServiceAccount, serviceAccountRef: {name: app}}, "
)

func withACL(rule string) string { return passwordUser + "acls: [{" + rule + "}]" }

func init() {
	for _, r := range []row{
		{rule: "all fields", spec: partition + "username: Orders_App@example.com, authentication: {type: Password, passwordSecretRef: {name: a, key: b}}, " +
			"acls: [{resource: {type: Topic, name: a, patternType: Prefixed}, operations: [Read, Write], permission: Deny, host: '2001:db8::1'}], " +
			"quotas: {producerByteRate: 1Mi, consumerByteRate: 2048}, secret: {name: s, listener: tls, labels: {a: b}, annotations: {c: d}}"},
		{rule: "a password is the default", spec: partition, updated: passwordUser},
		{rule: "a source implies a password", spec: partition + "authentication: {passwordSecretRef: {name: a}}", updated: passwordUser},
		{rule: "the default replaces no type", spec: certificateUser, updated: partition, wantError: "type is immutable"},
		{rule: "an account needs its type", spec: partition + "authentication: {serviceAccountRef: {name: a}}", wantError: "the type ServiceAccount"},
		{rule: "not anonymous", spec: passwordUser + "username: ANONYMOUS", wantError: "must not be ANONYMOUS"},
		{rule: "not everyone", spec: externalUser + "username: '*'", wantError: "must not be ANONYMOUS or *"},
		{rule: "not a node", spec: externalUser + "username: 'Node:0'", wantError: "principal type"},
		{rule: "not the operator", spec: externalUser + "username: 'Operator:operator'", wantError: "principal type"},
		{rule: "not a ServiceAccount by name", spec: externalUser + "username: 'system:serviceaccount:a:b'", wantError: "must not name a ServiceAccount"},
		{rule: "a password is not a certificate", spec: passwordUser + "username: CN=admin", wantError: "letters, digits"},
		{rule: "a subject has one attribute", spec: certificateUser + "username: 'a,O=Example'", wantError: "letters, digits"},
		{rule: "an external subject", spec: externalUser + "username: 'CN=a,O=Example Inc'"},
		{rule: "a group", spec: externalUser + "username: 'Group:sso/a', acls: [{resource: {type: Topic, name: a}, operations: [Read]}]"},
		{rule: "not every group", spec: externalUser + "username: 'Group:*'", wantError: "1 group"},
		{rule: "a group has no password", spec: passwordUser + "username: 'Group:a'", wantError: "letters, digits"},
		{rule: "a group has no quota", spec: externalUser + "username: 'Group:a', quotas: {requestPercentage: 1}", wantError: "remove quotas"},
		{
			rule: "a group has no Deny", wantError: "remove the Deny",
			spec: externalUser + "username: 'Group:a', acls: [{resource: {type: Topic, name: a}, operations: [Read], permission: Deny}]",
		},
		{rule: "no line break", spec: externalUser + `username: "a\nb"`, wantError: "spec.username"},
		{rule: "a common name is short", name: strings.Repeat("a", 65), spec: certificateUser, wantError: "at most 64"},
		{rule: "a SCRAM name is short", spec: passwordUser + "username: " + strings.Repeat("a", 256), wantError: "at most 255"},
		{rule: "a long object name", name: strings.Repeat("a", 65), spec: certificateUser + "username: a"},
		{rule: "a ServiceAccount has no username", spec: accountUser + "username: a", wantError: "remove username"},
		{rule: "a ServiceAccount is named", spec: partition + "authentication: {type: ServiceAccount}", wantError: "set serviceAccountRef"},
		{rule: "only a password has a source", spec: partition + "authentication: {type: Certificate, passwordSecretRef: {name: a}}", wantError: "requires the type Password"},
		{rule: "no Secret for External", spec: externalUser + "secret: {name: a}", wantError: "has no Secret"},
		{rule: "a token path", spec: accountUser + "secret: {tokenPath: /a/token}"},
		{rule: "only a token has a path", spec: passwordUser + "secret: {tokenPath: /a/token}", wantError: "tokenPath requires"},
		{rule: "reserved label", spec: passwordUser + "secret: {labels: {replication.highwater.dev/password-source: 'true'}}", wantError: "reserved"},
		{rule: "type is immutable", spec: passwordUser, updated: certificateUser, wantError: "type is immutable"},
		{rule: "username is immutable", spec: passwordUser, updated: passwordUser + "username: a", wantError: "username is immutable"},
		{rule: "the account is immutable", spec: accountUser, wantError: "serviceAccountRef is immutable",
			updated: partition + "authentication: {type: ServiceAccount, serviceAccountRef: {name: app, namespace: other}}"},
		{rule: "the cluster", spec: withACL("resource: {type: Cluster}, operations: [Describe]")},
		{rule: "the cluster has no name", spec: withACL("resource: {type: Cluster, name: a}, operations: [Describe]"), wantError: "neither name nor patternType"},
		{rule: "a topic has a name", spec: withACL("resource: {type: Topic}, operations: [Read]"), wantError: "set name"},
		{rule: "all topics", spec: withACL("resource: {type: Topic, name: '*'}, operations: [All]")},
		{rule: "no glob", spec: withACL("resource: {type: Group, name: 'a*'}, operations: [Read]"), wantError: "set patternType to Prefixed"},
		{rule: "no prefix *", spec: withACL("resource: {type: Topic, name: '*', patternType: Prefixed}, operations: [Read]"), wantError: "wildcard only"},
		{rule: "one topic per rule", spec: withACL("resource: {type: Topic, name: 'a,b'}, operations: [Read]"), wantError: "a topic name consists"},
		{rule: "no write to a group", spec: withACL("resource: {type: Group, name: a}, operations: [Write]"), wantError: "operations on a Group"},
		{rule: "no read of the cluster", spec: withACL("resource: {type: Cluster}, operations: [Read]"), wantError: "do not apply to the Cluster"},
		{rule: "no login grant", spec: withACL("resource: {type: User, name: a}, operations: [Describe]"), wantError: "Unsupported value"},
		{rule: "a CIDR range", spec: withACL("resource: {type: Topic, name: a}, operations: [Read], host: 192.0.2.0/24")},
		{rule: "a valid range", spec: withACL("resource: {type: Topic, name: a}, operations: [Read], host: 192.0.2.0/33"), wantError: "CIDR range"},
		{rule: "a rate is a size", spec: passwordUser + "quotas: {producerByteRate: 10MB}", wantError: "between 1Ki and 1Ti"},
		{rule: "whole quotas", spec: passwordUser + "quotas: {requestPercentage: 200, controllerMutationRate: 100000}"},
		{rule: "a fraction", spec: passwordUser + "quotas: {controllerMutationRate: '0.001'}"},
		{rule: "a canonical fraction", spec: passwordUser + "quotas: {controllerMutationRate: 99999999m}"},
		{rule: "no requests", spec: passwordUser + "quotas: {requestPercentage: 0}", wantError: "requestPercentage"},
		{rule: "no mutations", spec: passwordUser + "quotas: {controllerMutationRate: 0}", wantError: "between 0.001"},
		{rule: "a mutation rate is a number", spec: passwordUser + "quotas: {controllerMutationRate: 1/s}", wantError: "between 0.001"},
		{rule: "a rate is positive", spec: passwordUser + "quotas: {consumerByteRate: 0}", wantError: "between 1Ki and 1Ti"},
	} {
		r.kind = hwv1alpha1.KindUser
		rows = append(rows, r)
	}
}

func TestUserPrincipalFollowsKafka(t *testing.T) {
	account := func(namespace string) hwv1alpha1.UserAuthentication {
		return hwv1alpha1.UserAuthentication{
			Type: hwv1alpha1.UserServiceAccount, ServiceAccountRef: &hwv1alpha1.ServiceAccountReference{Name: "app", Namespace: namespace},
		}
	}
	for want, spec := range map[string]hwv1alpha1.UserSpec{
		"User:orders":                          {Authentication: hwv1alpha1.UserAuthentication{Type: hwv1alpha1.UserPassword}},
		"User:CN=Orders":                       {Username: "Orders", Authentication: hwv1alpha1.UserAuthentication{Type: hwv1alpha1.UserCertificate}},
		"User:CN=a,O=b":                        {Username: "CN=a,O=b", Authentication: hwv1alpha1.UserAuthentication{Type: hwv1alpha1.UserExternal}},
		"User:system:serviceaccount:kafka:app": {Authentication: account("")},
		"User:system:serviceaccount:shop:app":  {Authentication: account("shop")},
	} {
		u := hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "orders"}, Spec: spec}
		if got := u.Principal(); got != want {
			t.Errorf("principal %q, want %q", got, want)
		}
	}
}
