package specs_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/highwater-io/highwater/controllers/specs"
)

func TestDefaultRequestsFillOnlyUnspecifiedResources(t *testing.T) {
	text := func(p *corev1.Pod) string {
		requests := p.Spec.Containers[0].Resources.Requests
		return fmt.Sprintf("%s/%s", requests.Cpu(), requests.Memory())
	}
	for _, c := range []struct {
		fields        string
		id            int32
		want, dropped string
	}{
		{"", 0, "50m/256Mi", "0/0"},
		{"", 1000, "50m/128Mi", "0/0"},
		{"resources: {limits: {memory: 64Mi}}", 0, "50m/0", "0/0"},
		{"resources: {requests: {cpu: 2}}", 1000, "2/128Mi", "2/0"},
		{"resources: {requests: {cpu: 0, memory: 1Gi}}", 0, "0/1Gi", "0/1Gi"},
		{"resources: {requests: {cpu: 2, memory: 1Gi}}, quorum: {resources: {requests: {cpu: 1}}}", 1000, "1/128Mi", "1/0"},
	} {
		rs := with(t, set(nil), c.fields)
		before := rs.DeepCopy()
		p := pod(t, rs, c.id, true)
		if got := text(p); got != c.want {
			t.Errorf("{%s}, node %d: requests %s, want %s", c.fields, c.id, got, c.want)
		}
		if changed := specs.DropDefaultRequests(rs, nodeOf(rs, c.id), p); text(p) != c.dropped || changed != (c.want != c.dropped) {
			t.Errorf("{%s}, node %d: requests %s (changed: %v) without defaults, want %s", c.fields, c.id, text(p), changed, c.dropped)
		}
		if diff := cmp.Diff(before, rs); diff != "" {
			t.Errorf("the cached ReplicaSet was modified:\n%s", diff)
		}
	}
}

func TestPlatformAssignsOnlyUnspecifiedIDs(t *testing.T) {
	rs := with(t, set(nil), "pods: {securityContext: {fsGroup: 7}}")
	p, err := specs.Defaults{Image: image, PlatformAssignsIDs: true}.Pod(rs, nodeOf(rs, 0), identity(0, true))
	if err != nil {
		t.Fatal(err)
	}
	want := &corev1.PodSecurityContext{
		RunAsNonRoot: new(true), FSGroup: new(int64(7)), FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch),
		SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}
	if diff := cmp.Diff(want, p.Spec.SecurityContext); diff != "" {
		t.Error(diff)
	}
}

func TestPodsAreSpreadAmongTheirPeers(t *testing.T) {
	const zone, host = corev1.LabelTopologyZone, corev1.LabelHostname
	for _, c := range []struct {
		fields string
		id     int32
		want   []string
	}{
		{"", 0, []string{"spread " + host + " [0 1 2 3]", "avoid " + zone + " [0 1 2 3]"}},
		{"rack: {topologyKey: " + zone + "}", 1000, []string{"spread " + host + " [1000 1001 1002]", "avoid " + zone + " [1000 1001 1002]"}},
		{"rack: {topologyKey: rack}", 0, []string{"spread " + host + " [0 1 2 3]", "avoid " + zone + " [0 1 2 3]", "avoid rack [0 1 2 3]"}},
		{"pods: {topologySpread: [{topologyKey: " + zone + "}]}", 0, []string{"spread " + zone + " [0 1 2 3]", "spread " + host + " [0 1 2 3]"}},
		{"pods: {topologySpread: [{topologyKey: " + host + "}]}", 0, []string{"spread " + host + " [0 1 2 3]", "avoid " + zone + " [0 1 2 3]"}},
		{"quorum: {mode: Combined}", 3, []string{"spread " + host + " [0 1 2 3]", "avoid " + zone + " [0 1 2 3]"}},
		{"quorum: {mode: Combined}", 0, []string{
			"spread " + host + " [0 1 2 3]", "avoid " + zone + " [0 1 2 3]", "avoid " + zone + " [0 1 2]", "avoid " + host + " [0 1 2]",
		}},
	} {
		rs := with(t, set(nil), "replicas: 4, "+c.fields)
		var got []string
		record := func(rule, key string, pods *metav1.LabelSelector) {
			var ids []int32
			for _, node := range specs.Nodes(rs) {
				if labels.SelectorFromSet(pods.MatchLabels).Matches(labels.Set(pod(t, rs, node.ID, true).Labels)) {
					ids = append(ids, node.ID)
				}
			}
			got = append(got, fmt.Sprint(rule, " ", key, " ", ids))
		}
		spec := pod(t, rs, c.id, true).Spec
		for _, constraint := range spec.TopologySpreadConstraints {
			record("spread", constraint.TopologyKey, constraint.LabelSelector)
		}
		for _, term := range ptr.Deref(spec.Affinity, corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{}}).PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
			record("avoid", term.PodAffinityTerm.TopologyKey, term.PodAffinityTerm.LabelSelector)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("{%s}, node %d:\n%s", c.fields, c.id, diff)
		}
	}
}

func TestSpecFieldNamesTheSourceOfAPodField(t *testing.T) {
	const preferred = "affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution"
	rs := with(t, set(full), allSettings)
	for podField, want := range map[string]string{
		"spec.containers[0].resources.requests":                "spec.resources.requests",
		"spec.containers[0].resources.limits[cpu]":             "spec.resources.limits[cpu]",
		"spec.containers[0].image":                             "spec.image",
		"spec.containers[0].imagePullPolicy":                   "spec.pods.imagePullPolicy",
		"spec.containers[0].env[1].valueFrom":                  "spec.pods.env[1].valueFrom",
		"spec.containers[0].env[5].name":                       "",
		"spec.containers[1].image":                             "",
		"metadata.labels":                                      "spec.pods.labels",
		"spec.tolerations[0].effect":                           "spec.pods.tolerations[0].effect",
		"spec.topologySpreadConstraints[0].topologyKey":        "spec.pods.topologySpread[0].topologyKey",
		"spec.topologySpreadConstraints[1].topologyKey":        "",
		"spec." + preferred + "[0].podAffinityTerm.namespaces": "spec.pods." + preferred + "[0].podAffinityTerm.namespaces",
		"spec." + preferred + "[1].weight":                     "",
		"spec.hostname":                                        "",
	} {
		if got := specs.SpecField(rs, nodeOf(rs, 0), podField); got != want {
			t.Errorf("%s: got %q, want %q", podField, got, want)
		}
	}
	if got := specs.SpecField(rs, nodeOf(rs, 1000), "spec.containers[0].resources.requests"); got != "spec.quorum.resources.requests" {
		t.Errorf("voter: got %q", got)
	}
}

func TestOnlyBrokersGetReadinessGates(t *testing.T) {
	rs := with(t, set(nil), "pods: {readinessGates: [{conditionType: example.com/target}]}")
	for id, gates := range map[int32]int{0: 1, 1000: 0} {
		before, after := pod(t, set(nil), id, true), pod(t, rs, id, true)
		restarts := before.Annotations[specs.AnnotationRevision] != after.Annotations[specs.AnnotationRevision]
		if len(after.Spec.ReadinessGates) != gates || restarts != (gates > 0) {
			t.Errorf("node %d: gates %v, restarts: %t", id, after.Spec.ReadinessGates, restarts)
		}
	}
}

func TestTheOrderOfReadinessGatesRestartsNothing(t *testing.T) {
	revision := func(gates string) string {
		return pod(t, with(t, set(nil), "pods: {readinessGates: ["+gates+"]}"), 0, true).Annotations[specs.AnnotationRevision]
	}
	if a, b := revision("{conditionType: a}, {conditionType: b}"), revision("{conditionType: b}, {conditionType: a}"); a != b {
		t.Errorf("got the revisions %s and %s", a, b)
	}
}
