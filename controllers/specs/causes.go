package specs

import (
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// NodeOf returns the node that a pod of rs was created for, with the role that it runs.
func NodeOf(rs *resolved.ReplicaSet, id int32, pod *corev1.Pod) Node {
	for _, role := range []hwv1alpha1.NodeRole{hwv1alpha1.RoleData, hwv1alpha1.RoleVoter, hwv1alpha1.RoleCombined} {
		if pod.Labels[LabelRole] == component(role) {
			return Node{ID: id, Role: role}
		}
	}
	return Node{ID: id, Role: RoleOf(rs, id)}
}

// RestartCauses returns the fields that differ between two specs in a way that restarts a node, which runs as was under
// the first and as is under the second.
func RestartCauses(before *resolved.ReplicaSet, was Node, after *resolved.ReplicaSet, is Node) (fields []string) {
	add := func(field string, differs bool) {
		if differs {
			fields = append(fields, field)
		}
	}
	a, b := settingsOf(before, was), settingsOf(after, is)
	switch {
	case a.Role == b.Role:
	case before.Spec.Quorum.Voters != after.Spec.Quorum.Voters:
		fields = append(fields, "spec.quorum.voters")
	case !slices.Equal(before.Spec.DeclaredRemovedBrokers(), after.Spec.DeclaredRemovedBrokers()):
		fields = append(fields, "spec.removedBrokers")
	case before.Spec.Replicas != after.Spec.Replicas:
		fields = append(fields, "spec.replicas")
	}
	add("spec.image", a.Image != b.Image)
	_, oldField := specifiedResources(before, was)
	_, newField := specifiedResources(after, is)
	// If only one spec has quorum.resources, adding or removing that field is the cause.
	add(min(oldField, newField), !maps.Equal(a.Requests, b.Requests) || !maps.Equal(a.Limits, b.Limits))
	oldPods, _ := convert[map[string]any](a.Pods) // API types always convert.
	newPods, _ := convert[map[string]any](b.Pods)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(oldPods)), maps.Keys(newPods))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		add(podsField(hasOwnScheduling(before, was) || hasOwnScheduling(after, is), key), !reflect.DeepEqual(oldPods[key], newPods[key]))
	}
	add("spec.listeners", !slices.EqualFunc(a.Listeners, b.Listeners, ServedListener.Equal))
	add("spec.tls", a.Stage != b.Stage)
	add("spec.authorization", a.Authorization != b.Authorization || !slices.Equal(a.SuperUsers, b.SuperUsers))
	add("spec.rack", a.RackKey != b.RackKey)
	add("spec.tieredStorage", !reflect.DeepEqual(a.Tiering, b.Tiering) || !reflect.DeepEqual(restoreSettingsOf(before), restoreSettingsOf(after)))
	add("spec.defaults.flush", a.Flush != b.Flush)
	add("spec.defaults.replicaLagTimeMax", a.ReplicaLagTimeMax != b.ReplicaLagTimeMax)
	add("spec.restartedAt", restartedAt(after) != "" && restartedAt(after) != restartedAt(before))
	return fields
}
