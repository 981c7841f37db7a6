package specs_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// with merges YAML fields into the spec.
func with(t *testing.T, rs *resolved.ReplicaSet, fields string) *resolved.ReplicaSet {
	t.Helper()
	rs = rs.DeepCopy()
	if err := yaml.UnmarshalStrict([]byte("{"+fields+"}"), &rs.Spec); err != nil {
		t.Fatal(err)
	}
	return rs
}

func nodeOf(rs *resolved.ReplicaSet, id int32) specs.Node {
	return specs.Node{ID: id, Role: specs.RoleOf(rs, id)}
}

func upToDate(rs *resolved.ReplicaSet, id int32, p *corev1.Pod) bool {
	return specs.UpToDate(rs, nodeOf(rs, id), p)
}

func repair(rs *resolved.ReplicaSet, id int32, p *corev1.Pod) bool {
	return specs.Repair(rs, nodeOf(rs, id), p)
}

const allSettings = `rack: {topologyKey: example.com/rack}, restartedAt: "2026-01-31T12:00:00Z", quorum: {resources: {limits: {cpu: 1}}}, pods: {
  imagePullSecrets: [{name: registry}], imagePullPolicy: Always, priorityClassName: high, serviceAccountName: kafka,
  securityContext: {runAsUser: 1000, runAsGroup: 0, fsGroup: 2000, supplementalGroups: [3000]},
  env: [{name: HIGHWATER_LOG_LEVEL, value: debug}, {name: A, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}},
    {name: B, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}},
    {name: C, valueFrom: {configMapKeyRef: {name: c, key: k, optional: true}}}, {name: D, valueFrom: {secretKeyRef: {name: s, key: k}}}],
  affinity: {
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: In, values: [kafka]}]}]},
      preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, preference: {matchFields: [{key: metadata.name, operator: In, values: [a]}]}}]},
    podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: region, labelSelector: {}, namespaceSelector: {}}]},
    podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 7, podAffinityTerm: {topologyKey: host, namespaces: [db],
      matchLabelKeys: [a], mismatchLabelKeys: [b], labelSelector: {matchLabels: {app: db}, matchExpressions: [{key: tier, operator: Exists}]}}}]}}}`

// A change of any value here restarts every such pod when the operator is upgraded.
func TestRevisionsAreStableAcrossReleases(t *testing.T) {
	everything := with(t, set(full), allSettings)
	got := map[string]string{}
	for name, p := range map[string]*corev1.Pod{
		"broker": pod(t, set(nil), 0, true), "voter": pod(t, set(nil), 1000, true), "combined": pod(t, set(combined), 0, true),
		"full broker": pod(t, everything, 0, true), "full voter": pod(t, everything, 1000, true),
	} {
		got[name] = p.Annotations[specs.AnnotationRevision]
	}
	want := map[string]string{
		"broker": "v2-f09e22888253da43", "voter": "v2-dc667de6ba678b16", "combined": "v2-82677bfda37094a7",
		"full broker": "v2-23e1c84bbb9b8d56", "full voter": "v2-1f2393e324fb973d",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestOnlyChangedSettingsOutdateAPod(t *testing.T) {
	const (
		none = iota
		brokers
		voters
		all
	)
	const term = `pods: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a`
	for _, c := range []struct {
		from, to string
		outdates int
	}{
		{"", "replicas: 5, quorum: {voters: 5, snapshots: {maxInterval: 1m}}, storage: {size: 1Ti}, paused: true", none},
		{"", "defaults: {minInSyncReplicas: 2, slowLeaderDetection: Disabled}, updateStrategy: {type: Rack}", none},
		{"defaults: {flush: Auto}", "defaults: {flush: PageCache}", none},
		{"", "defaults: {autoCreateTopics: true, partitions: 6, replicationFactor: 2}", none},
		{"", "defaults: {flush: PageCache, replicaLagTimeMax: 30000ms}, resources: {requests: {}}, quorum: {resources: {}}", none},
		{"", "pods: {labels: {}, env: [], securityContext: {}, affinity: {nodeAffinity: {}, podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: []}}}", none},
		{"", "pods: {imagePullPolicy: IfNotPresent, serviceAccountName: default, securityContext: {fsGroupChangePolicy: OnRootMismatch}}", none},
		{"resources: {limits: {cpu: 1, memory: 1Gi}}", "resources: {requests: {cpu: 1}, limits: {cpu: 1000m, memory: 1073741824}}", none},
		{"resources: {limits: {cpu: 1}}", "resources: {limits: {cpu: 1}}, quorum: {resources: {}}", none},
		{"pods: {tolerations: [{key: a}]}", "pods: {tolerations: [{key: a, operator: Equal}]}", none},
		{"pods: {topologySpread: [{topologyKey: a}, {topologyKey: b}]}", "pods: {topologySpread: [{topologyKey: b, maxSkew: 1}, {topologyKey: a, whenUnsatisfiable: ScheduleAnyway}]}", none},
		{"pods: {env: [{name: A, valueFrom: {fieldRef: {fieldPath: a}}}]}", "pods: {env: [{name: A, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: a}}}]}", none},
		{"pods: {env: [{name: A, valueFrom: {resourceFieldRef: {resource: a}}}]}", "pods: {env: [{name: A, valueFrom: {resourceFieldRef: {resource: a, divisor: 1, containerName: node}}}]}", none},
		{"restartedAt: '2026-01-31T12:00:00Z'", "", none},
		{"restartedAt: '2026-01-31T12:00:00Z'", "restartedAt: '2026-01-31T13:00:00+01:00'", none},
		{"", "restartedAt: '2026-01-31T12:00:00Z'", all},
		{"restartedAt: '2026-01-31T12:00:00Z'", "restartedAt: '2025-01-31T12:00:00Z'", all},
		{"", "image: a", all},
		{"image: a", "", all},
		{"", "resources: {requests: {cpu: 0}}", all},
		{"", "rack: {topologyKey: a}", all},
		{"", "pods: {labels: {a: ''}}", all},
		{"", "pods: {imagePullSecrets: [{name: a}]}", all},
		{"", "pods: {securityContext: {runAsGroup: 0}}", all},
		{"pods: {tolerations: [{key: a}]}", "pods: {tolerations: [{key: a, tolerationSeconds: 0}]}", all},
		{term + "}]}}}", term + ", labelSelector: {}}]}}}", all},
		{"", "defaults: {flush: Always}", brokers},
		{"", "defaults: {replicaLagTimeMax: 10s}", brokers},
		{"quorum: {resources: {limits: {cpu: 1}}}", "quorum: {resources: {limits: {cpu: 1}}}, resources: {limits: {cpu: 2}}", brokers},
		{"", "quorum: {resources: {limits: {cpu: 1}}}", voters},
	} {
		from, to := with(t, set(nil), c.from), with(t, set(nil), c.to)
		for id, group := range map[int32]int{0: brokers, 1000: voters} {
			if got, want := upToDate(to, id, pod(t, from, id, true)), c.outdates&group == 0; got != want {
				t.Errorf("{%s} to {%s}: node %d is up to date: %v, want %v", c.from, c.to, id, got, want)
			}
		}
	}
}

func TestRoleChangeOutdatesAPod(t *testing.T) {
	rs := with(t, set(combined), "quorum: {voters: 1}")
	if !upToDate(rs, 0, pod(t, set(combined), 0, true)) || upToDate(rs, 1, pod(t, set(combined), 1, true)) {
		t.Error("only the broker that stops voting must be outdated")
	}
}

func TestOperatorDefaultsAndAdmissionDoNotOutdateAPod(t *testing.T) {
	rs := set(nil)
	p, err := specs.Defaults{Image: "older", PlatformAssignsIDs: true}.Pod(rs, nodeOf(rs, 0), identity(0, true))
	if err != nil {
		t.Fatal(err)
	}
	admit(p)
	if !upToDate(rs, 0, p) || repair(rs, 0, p) {
		t.Error("the pod is outdated or needs a repair")
	}
}

// admit changes a pod as mutating webhooks and LimitRanges do.
func admit(p *corev1.Pod) {
	p.Labels["mesh"], p.Annotations["mesh"] = "on", "injected"
	p.Spec.Containers[0].Image = "mirror.example/cache/" + p.Spec.Containers[0].Image + "@sha256:00"
	p.Spec.Containers[0].Resources.Limits = p.Spec.Containers[0].Resources.Requests
	p.Spec.Containers = append([]corev1.Container{{Name: "proxy", Image: "proxy"}}, p.Spec.Containers...)
}

func TestRepairRestoresLabelsButKeepsTheRunningRole(t *testing.T) {
	p := pod(t, set(combined), 1, true)
	p.Labels["foreign"] = "kept"
	want := maps.Clone(p.Labels)
	maps.DeleteFunc(p.Labels, func(key, _ string) bool {
		return strings.HasPrefix(key, "app.kubernetes.io/") || key == specs.LabelServes
	})
	p.Labels[specs.LabelReplicaSetUID] = "predecessor"
	if !repair(with(t, set(combined), "quorum: {voters: 1}"), 1, p) {
		t.Error("no change reported")
	}
	if diff := cmp.Diff(want, p.Labels); diff != "" {
		t.Error(diff)
	}
}

func TestARevertToAnEarlierRestartRequestRestartsNothing(t *testing.T) {
	at := func(hour int) metav1.Time { return metav1.Date(2026, 1, 31, hour, 0, 0, 0, time.UTC) }
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: at(12)}}
	for _, c := range []struct {
		last, requested int
		want            bool
	}{{11, 10, false}, {11, 11, false}, {10, 11, true}, {20, 13, true}} {
		pod.Annotations = map[string]string{specs.AnnotationRestartedAt: at(c.last).Format(time.RFC3339)}
		rs := &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{RestartedAt: new(at(c.requested))}}
		if got := specs.RestartRequested(rs, pod); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
