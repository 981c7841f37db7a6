// Package apiview has the readings of objects and metadata on which the reconcilers and the plugin must agree.
package apiview

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Kind returns the kind of an object. The TypeMeta of a typed one may be empty.
func Kind(object runtime.Object) string {
	if _, untyped := object.(runtime.Unstructured); untyped {
		return object.GetObjectKind().GroupVersionKind().Kind
	}
	return reflect.TypeOf(object).Elem().Name()
}

// Tiered reports whether a topic keeps its older records only in the bucket. No default of the cluster can enable that.
func Tiered(image *metadata.Image, topic string) bool {
	return topicconfig.Defaults{}.Tiered(topicconfig.In(image, topic))
}

// BrokerState returns a broker's committed registration state.
func BrokerState(image *metadata.Image, id int32) hwv1alpha1.NodeState {
	switch broker, registered := image.Broker(ident.NodeID(id)); {
	case !registered:
		return hwv1alpha1.NodeUnregistered
	case broker.Fenced:
		return hwv1alpha1.NodeFenced
	case broker.InControlledShutdown:
		return hwv1alpha1.NodeShuttingDown
	default:
		return hwv1alpha1.NodeUnfenced
	}
}

// Hibernated reports whether a ReplicaSet's status shows that hibernation has stopped all pods. It stays true after
// spec.hibernate is unset, until the operator has seen that.
func Hibernated(rs *resolved.ReplicaSet) bool {
	ready := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetReady)
	return ready != nil && ready.Reason == hwv1alpha1.ReasonHibernated
}

// StartFailure returns the reason why a container is waiting, or "" if it is not waiting or is starting normally.
func StartFailure(c corev1.ContainerStatus) string {
	if waiting := c.State.Waiting; waiting != nil && waiting.Reason != "ContainerCreating" && waiting.Reason != "PodInitializing" {
		return waiting.Reason
	}
	return ""
}

// ContainerImage returns the image of a pod's container, or "". Its position is no guide, because an injected sidecar can come first.
func ContainerImage(pod *corev1.Pod, name string) string {
	for _, c := range pod.Spec.Containers {
		if c.Name == name {
			return c.Image
		}
	}
	return ""
}
