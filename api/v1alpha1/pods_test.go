package v1alpha1_test

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestPodSettingsAreValidated(t *testing.T) {
	valueFrom := func(source string) string { return "pods: {env: [{name: A, valueFrom: {" + source + "}}]}" }
	nodeTerm := func(requirement string) string {
		return "pods: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{" + requirement + "}]}]}}}}"
	}
	podTerm := func(weight int, requirement string) string {
		return fmt.Sprintf("pods: {affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: "+
			"[{weight: %d, podAffinityTerm: {topologyKey: a, labelSelector: {matchExpressions: [{%s}]}}}]}}}", weight, requirement)
	}
	window := func(fields string) string { return "updateStrategy: {maintenance: {windows: [{" + fields + "}]}}" }
	// The expected error by spec fields; empty if they are valid.
	cases := map[string]string{
		"pods: {imagePullSecrets: [{name: registry}], priorityClassName: high, serviceAccountName: a.b, imagePullPolicy: Always}": "",
		"pods: {priorityClassName: '', imagePullSecrets: [], affinity: {}, securityContext: {}}":                                  "",
		"pods: {securityContext: {runAsUser: 1, runAsGroup: 0, fsGroup: 0, supplementalGroups: [0, 5]}}":                          "",
		"pods: {env: [{name: GOMEMLIMIT, value: 1GiB}, {name: HIGHWATER_LOG_LEVEL, value: debug}, {name: SSL_CERT_FILE}]}":        "",

		"pods: {imagePullSecrets: [{name: ''}]}":                                    "imagePullSecrets[0].name",
		"pods: {imagePullPolicy: Sometimes}":                                        "imagePullPolicy",
		"pods: {priorityClassName: High}":                                           "priorityClassName",
		"pods: {securityContext: {runAsUser: 0}}":                                   "runAsUser",
		"pods: {securityContext: {fsGroup: 2147483648}}":                            "fsGroup",
		"pods: {securityContext: {supplementalGroups: [" + numbers(17) + "]}}":      "Too many",
		"pods: {env: [{name: A}, {name: A}]}":                                       "Duplicate",
		"pods: {env: [{name: 'A=B'}]}":                                              "env[0].name",
		"pods: {env: [{name: A, value: a, valueFrom: {fieldRef: {fieldPath: a}}}]}": "either value or valueFrom",

		valueFrom("secretKeyRef: {name: a, key: b, optional: true}"):           "",
		valueFrom("resourceFieldRef: {resource: limits.memory, divisor: 1Mi}"): "",
		valueFrom("resourceFieldRef: {resource: limits.cpu, divisor: 1}"):      "",
		valueFrom("resourceFieldRef: {resource: limits.cpu, divisor: 1MB}"):    "divisor",
		valueFrom("resourceFieldRef: {resource: memory}"):                      "resourceFieldRef.resource",
		valueFrom(""): "valueFrom",
		valueFrom("fieldRef: {fieldPath: a}, secretKeyRef: {name: a, key: b}"): "valueFrom",

		nodeTerm("key: a, operator: Gt, values: ['1']"):   "",
		nodeTerm("key: a, operator: In"):                  "require values",
		nodeTerm("key: a, operator: Exists, values: [b]"): "take no values",
		podTerm(100, "key: a, operator: DoesNotExist"):    "",
		podTerm(101, "key: a, operator: DoesNotExist"):    "weight",
		podTerm(1, "key: a, operator: NotIn, values: []"): "require values",

		"pods: {terminationGracePeriodSeconds: 29}":            "terminationGracePeriodSeconds",
		window("days: [Sunday], start: '22:00', end: '04:00'"): "",
		window("days: [Sun], start: '22:00', end: '04:00'"):    "Sunday",
		window("start: '22:00', end: '24:00'"):                 "midnight is 00:00",

		clientZones("{cidr: 10.0.0.0/19, zone: us-east-1a}, {cidr: '2001:db8::/56', zone: b}, {cidr: 0.0.0.0/0, zone: b}"): "",

		clientZones("{cidr: 10.0.0.1, zone: a}"):                                "without host bits",
		clientZones("{cidr: 10.0.0.1/8, zone: a}"):                              "without host bits",
		clientZones("{cidr: '2001:DB8:0::/56', zone: a}"):                       "in its shortest form",
		clientZones("{cidr: '::ffff:10.0.0.0/104', zone: a}"):                   "without host bits",
		clientZones("{cidr: 10.0.0.0/8, zone: a}, {cidr: 10.0.0.0/8, zone: b}"): "Duplicate value",
		clientZones("{cidr: 10.0.0.0/8, zone: 'a,b'}"):                          "zone must be a value of the label",
		clientZones("{cidr: 10.0.0.0/8, zone: unknown}"):                        "reserved for metrics",

		"rack: {topologyKey: topology.kubernetes.io/zone}":        "",
		"rack: {enabled: false}":                                  "",
		"rack: {}":                                                "topologyKey is required",
		"rack: {topologyKey: Rack_1}":                             "",
		"rack: {topologyKey: 'my zone'}":                          "must be a label key",
		"rack: {topologyKey: a/b/c}":                              "must be a label key",
		"rack: {topologyKey: " + strings.Repeat("a", 64) + "}":    "must be a label key",
		"rack: {topologyKey: " + strings.Repeat("a", 254) + "/b}": "must be a label key",
	}
	for name := range strings.FieldsSeq("NODE_ID DIRECTORY_ID ROLES RACK RACK_FILE CONFIG DATA_DIR METADATA_DIR BOOT_ID_FILE HOSTS_FILE " +
		"FORMAT_PERMIT_FILE AWAIT_PERMIT_WITHDRAWAL TERMINATION_LOG LISTENER_HTTP ADVERTISED_EXTERNAL RECOVER_QUORUM_FROM") {
		cases["pods: {env: [{name: HIGHWATER_"+name+", value: a}]}"] = "reserved"
	}
	strict := client.WithFieldValidation(api, metav1.FieldValidationStrict)
	for fields, want := range cases {
		err := strict.Create(t.Context(), object(t, "ReplicaSet", "pods", replicaSet+", "+fields), client.DryRunAll)
		if want == "" && err != nil || want != "" && (!apierrors.IsInvalid(err) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want error %q", fields, err, want)
		}
	}
}

func clientZones(entries string) string {
	return "rack: {topologyKey: zone, clientZones: [" + entries + "]}"
}
