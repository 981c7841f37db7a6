package forecast

import (
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// topicOf returns the ReplicaSet and the Kafka topic of a Topic or Partition, and its conditions.
func topicOf(object client.Object) (replicaSet client.ObjectKey, topic string, conditions []metav1.Condition) {
	switch object := object.(type) {
	case *hwv1alpha1.Topic:
		return object.ReplicaSetKey(), object.EffectiveTopic(), object.Status.Conditions
	case *hwv1alpha1.Partition:
		return object.ReplicaSetKey(), object.EffectiveTopic(), object.Status.Conditions
	}
	return replicaSet, "", nil
}

// ReplicaSetOf returns the ReplicaSet that an object is or belongs to.
func ReplicaSetOf(object client.Object) client.ObjectKey {
	if key, _, _ := topicOf(object); key.Name != "" {
		return key
	}
	return client.ObjectKeyFromObject(object)
}

// selectTopics activates the topics of the change, those whose grant it changes, and others that are waiting for something
// that it may provide.
func (s *simulation) selectTopics(applied []client.Object) {
	for _, object := range applied {
		if _, name, _ := topicOf(object); name != "" {
			s.changed[name], s.active[name] = true, true
		}
	}
	for name, objects := range s.topicObjects() {
		for _, object := range objects {
			if pending(object) || s.regranted[object.GetNamespace()] {
				s.active[name] = true
			}
		}
	}
}

// topicObjects returns the ReplicaSet's Topics and then its Partitions, by Kafka topic. It omits terminating ones.
func (s *simulation) topicObjects() map[string][]client.Object {
	objects := map[string][]client.Object{}
	add := func(object client.Object) {
		if set, name, _ := topicOf(object); set == s.current.Key() && object.GetDeletionTimestamp().IsZero() {
			objects[name] = append(objects[name], object)
		}
	}
	for _, t := range all[*hwv1alpha1.Topic](s.api.store) {
		add(t)
	}
	for _, p := range all[*hwv1alpha1.Partition](s.api.store) {
		add(p)
	}
	return objects
}

// pending reports whether the spec of a Topic or Partition is not in force yet.
func pending(object client.Object) bool {
	_, _, conditions := topicOf(object)
	accepted := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionAccepted)
	reassigning := meta.FindStatusCondition(conditions, hwv1alpha1.PartitionReassigning)
	return accepted == nil || accepted.ObservedGeneration != object.GetGeneration() || accepted.Reason != hwv1alpha1.ReasonAccepted ||
		reassigning != nil && reassigning.Status != metav1.ConditionFalse
}

// idle reports whether reconciling an object would do nothing. Skipping the Partitions of a large Topic
// saves most of its reconciliations. Only index 0 reports the configs, and the others change only with their own spec,
// unless the Topic's replication factor contradicts their assignment.
func idle(object client.Object) bool {
	p, isPartition := object.(*hwv1alpha1.Partition)
	return isPartition && p.Spec.Index > 0 && p.OwningTopic() != nil && len(p.Spec.Assignment) == 0 && !pending(p)
}
