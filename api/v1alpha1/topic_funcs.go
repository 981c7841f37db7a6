package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// EffectiveTopic is the name of the Kafka topic.
func (t *Topic) EffectiveTopic() string {
	if t.Spec.Topic != "" {
		return t.Spec.Topic
	}
	return t.Name
}

// EffectiveReplicationFactor returns the factor of the spec, or else the one that the operator has resolved, or 0.
func (t *Topic) EffectiveReplicationFactor() int32 {
	if t.Spec.ReplicationFactor != nil {
		return *t.Spec.ReplicationFactor
	}
	return t.Status.ReplicationFactor
}

// PartitionSpec returns the spec of t's Partition with an index. Every Partition has the replication factor, and
// index 0 has the topic configs. None has a deletion policy, because only deleting the Topic can delete records.
func (t *Topic) PartitionSpec(index int32) PartitionSpec {
	own := t.Spec.DeepCopy()
	spec := PartitionSpec{ReplicaSetRef: own.ReplicaSetRef, Topic: t.EffectiveTopic(), Index: index, ReplicationFactor: own.ReplicationFactor}
	if spec.ReplicaSetRef.Namespace == t.Namespace { // The Topic can gain it later, but a Partition's is immutable.
		spec.ReplicaSetRef.Namespace = ""
	}
	if index == 0 {
		spec.MinInSyncReplicas, spec.UncleanLeaderElection = own.MinInSyncReplicas, own.UncleanLeaderElection
		spec.Retention, spec.Tiering, spec.Config = own.Retention, own.Tiering, own.Config
	}
	return spec
}

// IsView reports whether p only watches or pins a partition of a Topic, which does not own p.
func (p *Partition) IsView() bool { return p.Spec.ManagedBy == ManagedByTopic }

// DefaultPartitionObjects returns defaults.partitionObjects, or its default.
func (s *ReplicaSetSpec) DefaultPartitionObjects() PartitionObjects {
	if s.Defaults == nil || s.Defaults.PartitionObjects == "" {
		return PartitionObjectsAll
	}
	return s.Defaults.PartitionObjects
}

// OwningTopic returns the reference to the Topic that controls p, or nil for a standalone Partition.
func (p *Partition) OwningTopic() *metav1.OwnerReference {
	ref := metav1.GetControllerOf(p)
	if ref == nil || schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind() != GroupVersion.WithKind(KindTopic).GroupKind() {
		return nil
	}
	return ref
}
