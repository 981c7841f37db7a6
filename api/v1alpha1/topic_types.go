package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// MaxTopicPartitions is the maximum of a Topic's spec.partitions.
const MaxTopicPartitions = 2048

// MaxTopicReaders is the maximum of a Topic's spec.readers.
const MaxTopicReaders = 128

// TopicLabel is set on the Partitions of a Topic. Its value is the name of the Topic object; a name of more than 63
// characters is shortened and ends in a hash. The Topic's status.selector has the exact value.
const TopicLabel = "replication.highwater.dev/topic"

// ConfirmDeleteAnnotation lets deletionPolicy Delete apply to a topic that the object did not create. It is set on a
// Topic, or on the standalone Partition with index 0. Its value is the ID of the topic, so it applies to no other.
const ConfirmDeleteAnnotation = "replication.highwater.dev/confirm-delete"

// TopicSpec is the desired state of a Kafka topic.
//
// +kubebuilder:validation:XValidation:rule="!has(self.minInSyncReplicas) || !has(self.replicationFactor) || self.minInSyncReplicas <= self.replicationFactor",message="minInSyncReplicas must not exceed replicationFactor"
type TopicSpec struct {
	// replicaSetRef references the ReplicaSet that hosts the topic. Immutable once status.origin is set, except that a
	// namespace can be added while the ReplicaSet is not found.
	// +required
	ReplicaSetRef ReplicaSetReference `json:"replicaSetRef"`

	// topic is the name of the Kafka topic. Defaults to the name of the Topic object. Set it for names that Kubernetes
	// does not allow, such as those with capitals or underscores. Immutable once status.origin is set.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=249
	// +kubebuilder:validation:Pattern=`^[a-zA-Z0-9._-]+$`
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('__')",message="topic names starting with __ are reserved for internal topics"
	// +kubebuilder:validation:XValidation:rule="self != '.' && self != '..'",message="topic must not be . or .."
	Topic string `json:"topic,omitempty"`

	// partitions is the number of partitions. Increasing it changes the partition that a key maps to. It cannot be
	// decreased, except to correct a spec that was rejected, or could not reach the cluster, before the topic grew.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=2048
	Partitions int32 `json:"partitions"`

	// replicationFactor is the number of replicas of each partition. Changing it starts a reassignment. Defaults to the
	// ReplicaSet's defaults.replicationFactor: 3, or its replicas if that is less. The default never removes a replica.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	ReplicationFactor *int32 `json:"replicationFactor,omitempty"`

	// minInSyncReplicas is the minimum ISR size for writes with acks=all (min.insync.replicas). Defaults to the
	// ReplicaSet's defaults.minInSyncReplicas.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	MinInSyncReplicas *int32 `json:"minInSyncReplicas,omitempty"`

	// uncleanLeaderElection allows an out-of-sync replica to become leader when no in-sync or eligible replica is
	// available (unclean.leader.election.enable). This can lose acknowledged records. Defaults to false.
	// +optional
	UncleanLeaderElection *bool `json:"uncleanLeaderElection,omitempty"`

	// retention limits the age and size of each partition's log.
	// +optional
	Retention *Retention `json:"retention,omitempty"`

	// tiering keeps older records in the bucket of the ReplicaSet's tieredStorage, while retention applies to the whole
	// log. Set it to {} for the defaults. If it is removed, the topic stays tiered: only the mode DeleteRemoteData ends that.
	// +optional
	Tiering *Tiering `json:"tiering,omitempty"`

	// config holds Kafka topic configs. A value is a string, number, boolean or list of strings. A config that also has
	// a field here may be set in both places if the values agree. The operator validates config and reports errors in
	// the Accepted condition. A config that is removed returns to its default, unless that would delete records or lower
	// durability.
	// +optional
	// +kubebuilder:validation:MaxProperties=64
	Config map[string]ConfigValue `json:"config,omitempty"`

	// readers shares the topic with tenants of the ReplicaSet. A User in such a namespace may then list the operations Read,
	// Describe and DescribeConfigs on this topic in its acls. Removing a reader, the field or this object ends that access
	// immediately, also on open connections.
	// +optional
	// +listType=map
	// +listMapKey=namespace
	// +kubebuilder:validation:MaxItems=128
	Readers []TopicReader `json:"readers,omitempty"`

	// deletionPolicy controls whether the Kafka topic and its records are deleted with this object (Delete) or kept
	// (Retain). Defaults to Retain. For an adopted topic, Delete stalls the Topic until the annotation
	// replication.highwater.dev/confirm-delete has its status.topicId.
	// +optional
	DeletionPolicy *DeletionPolicy `json:"deletionPolicy,omitempty"`

	// partitionObjects controls whether the operator creates a Partition object for each partition (All) or not (None).
	// Defaults to the ReplicaSet's defaults.partitionObjects. Changing it moves and deletes no records, and pinned
	// Partitions stay.
	// +optional
	PartitionObjects PartitionObjects `json:"partitionObjects,omitempty"`

	// restore creates the topic with the records and offsets of one in a backup. It never overwrites or adopts a topic
	// that exists. Once status.origin is set, it can be removed but not added. Once status.restore is set, only groups can
	// change.
	// +optional
	Restore *TopicRestore `json:"restore,omitempty"`
}

// TopicReader is a tenant with which a topic is shared.
type TopicReader struct {
	// namespace is the tenant's namespace.
	// +required
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace"`

	// namespaceUID is the metadata.uid of the namespace. It is needed once the name has passed to another tenant.
	// Defaults to the first tenant with that name.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	NamespaceUID string `json:"namespaceUID,omitempty"`
}

// TopicStatus is the observed state of a topic. It summarizes the committed state of its partitions.
type TopicStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions has the types Accepted, Ready, InSync, MinISRSatisfied, Intact, Reassigning, Reconciling and Stalled.
	// A compacted topic also has Compacted, and one that is tiered or backed up has UploadsCurrent once a leader reports.
	// One with a restore has Restored. QueueBlocked and Full are absent until they first become True.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// clusterId is the ID of the Kafka cluster that this status describes.
	// +optional
	// +kubebuilder:validation:MaxLength=22
	ClusterID string `json:"clusterId,omitempty"`

	// topic is the effective topic name.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Topic string `json:"topic,omitempty"`

	// topicId is the Kafka topic ID. It is set once this object manages the topic.
	// +optional
	// +kubebuilder:validation:MaxLength=22
	TopicID string `json:"topicId,omitempty"`

	// origin is Created if the operator creates the topic for this object, or Adopted if it already existed.
	// +optional
	Origin Origin `json:"origin,omitempty"`

	// deletionPolicy is the effective policy: that of the spec, but Retain while Delete awaits its confirmation or the
	// Topic has no Partition.
	// +optional
	DeletionPolicy DeletionPolicy `json:"deletionPolicy,omitempty"`

	// witnessUid is the UID of one Partition that the Topic owns. If the Topic still owns it when it is finalized, the
	// Topic was not deleted with --cascade=orphan.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	WitnessUID string `json:"witnessUid,omitempty"`

	// partitions is the number of partitions that the Kafka topic has.
	// +optional
	Partitions int32 `json:"partitions"`

	// replicationFactor is the effective value: that of the spec, or else the default, or the higher one that is held.
	// +optional
	ReplicationFactor int32 `json:"replicationFactor,omitempty"`

	// readyPartitions is the number of partitions that are accepted and have a leader.
	// +optional
	ReadyPartitions int32 `json:"readyPartitions"`

	// onlinePartitions is the number of partitions that are known to have a leader, even if their spec is rejected.
	// +optional
	OnlinePartitions int32 `json:"onlinePartitions"`

	// inSyncPartitions is the number of partitions whose replicas are all known to be in sync.
	// +optional
	InSyncPartitions int32 `json:"inSyncPartitions"`

	// underMinISRPartitions is the number of partitions that are known to reject writes with acks=all.
	// +optional
	UnderMinISRPartitions int32 `json:"underMinISRPartitions"`

	// reassigningPartitions is the number of partitions with a reassignment in progress.
	// +optional
	ReassigningPartitions int32 `json:"reassigningPartitions"`

	// worstPartitions lists up to 8 partitions with a problem, the most severe first. It has at least 1 for each kind
	// of problem that occurs.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	WorstPartitions []UnhealthyPartition `json:"worstPartitions,omitempty"`

	// config holds the topic configs that are committed for the topic; all others have their defaults.
	// +optional
	Config map[string]string `json:"config,omitempty"`

	// managedConfigKeys lists the configs that this Topic has set and that may have another writer: those that a Mirror
	// copies, and the throttled-replicas configs. Removing one from the spec counts as an omission; the operator leaves the
	// others to their writer. On an adopted topic, * stands for all configs without another writer.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=128
	ManagedConfigKeys []string `json:"managedConfigKeys,omitempty"`

	// readers lists the namespaces of the other tenants whose Users have a committed ACL for the topic. One that is removed
	// from spec.readers stays here until its access has ended.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=63
	Readers []string `json:"readers,omitempty"`

	// partitionObjects is the effective value: that of the spec, or else the ReplicaSet's default.
	// +optional
	PartitionObjects PartitionObjects `json:"partitionObjects,omitempty"`

	// selector is the label selector of the Partitions that the operator creates for the Topic.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Selector string `json:"selector,omitempty"`

	// restore is set once the topic has been created from a backup.
	// +optional
	Restore *TopicRestoreStatus `json:"restore,omitempty"`

	// asOf is the metadata log position that this status reflects. It advances only when the status changes.
	// +optional
	AsOf *MetadataPosition `json:"asOf,omitempty"`
}

// Topic is a Kafka topic hosted by a ReplicaSet. By default, it owns one Partition object for each of its partitions.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=topics,singular=topic,shortName=hwt,categories=highwater
// +kubebuilder:subresource:status
// +kubebuilder:selectablefield:JSONPath=`.spec.topic`
// +kubebuilder:printcolumn:name="Topic",type=string,JSONPath=`.status.topic`,priority=1
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.replicaSetRef.name`
// +kubebuilder:printcolumn:name="Partitions",type=integer,JSONPath=`.spec.partitions`
// +kubebuilder:printcolumn:name="Replicas",type=integer,JSONPath=`.status.replicationFactor`
// +kubebuilder:printcolumn:name="Online",type=integer,JSONPath=`.status.onlinePartitions`
// +kubebuilder:printcolumn:name="In-Sync",type=integer,JSONPath=`.status.inSyncPartitions`
// +kubebuilder:printcolumn:name="Under-Min-ISR",type=integer,JSONPath=`.status.underMinISRPartitions`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Accepted",type=string,JSONPath=`.status.conditions[?(@.type=="Accepted")].reason`
// +kubebuilder:printcolumn:name="Deletion",type=string,JSONPath=`.status.deletionPolicy`,priority=1
// +kubebuilder:printcolumn:name="Objects",type=string,JSONPath=`.status.partitionObjects`,priority=1
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="has(self.spec.topic) || size(self.metadata.name) <= 249",message="the topic name must have at most 249 characters: set spec.topic or shorten metadata.name"
// +kubebuilder:validation:XValidation:rule="self.spec.replicaSetRef.name == oldSelf.spec.replicaSetRef.name || (oldSelf.?status.observedGeneration.orValue(0) > 0 && !has(oldSelf.status.origin))",fieldPath=".spec.replicaSetRef.name",message="replicaSetRef.name is immutable once status.origin is set: create a Topic with another name and delete this one, which applies its deletionPolicy"
// +kubebuilder:validation:XValidation:rule="(has(self.spec.topic) == has(oldSelf.spec.topic) && (!has(self.spec.topic) || self.spec.topic == oldSelf.spec.topic)) || (oldSelf.?status.observedGeneration.orValue(0) > 0 && !has(oldSelf.status.origin))",fieldPath=".spec.topic",message="topic is immutable once status.origin is set: create a Topic with another name and delete this one, which applies its deletionPolicy"
// +kubebuilder:validation:XValidation:rule="self.spec.partitions >= oldSelf.spec.partitions || (oldSelf.?status.observedGeneration.orValue(0) > 0 && !has(oldSelf.status.origin)) || (has(oldSelf.status) && has(oldSelf.status.partitions) && self.spec.partitions >= oldSelf.status.partitions && has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.type == 'Accepted' && c.reason in ['Refused', 'InvalidSpec', 'ReplicaSetNotFound', 'OutsideGrant', 'MetadataUnavailable']))",fieldPath=".spec.partitions",message="partitions cannot be decreased: Kafka cannot remove a partition, and its records would be lost; create a new Topic with fewer partitions and copy the records"
// +kubebuilder:validation:XValidation:rule="(has(self.spec.replicaSetRef.__namespace__) ? has(oldSelf.spec.replicaSetRef.__namespace__) && self.spec.replicaSetRef.__namespace__ == oldSelf.spec.replicaSetRef.__namespace__ : !has(oldSelf.spec.replicaSetRef.__namespace__)) || (oldSelf.?status.observedGeneration.orValue(0) > 0 && !has(oldSelf.status.origin)) || (!has(oldSelf.spec.replicaSetRef.__namespace__) && oldSelf.?status.conditions.hasValue() && oldSelf.status.conditions.exists(c, c.type == 'Accepted' && c.reason == 'ReplicaSetNotFound'))",fieldPath=".spec.replicaSetRef.namespace",message="replicaSetRef.namespace is immutable once status.origin is set: create a Topic with another name and delete this one, which applies its deletionPolicy"
// +kubebuilder:validation:XValidation:rule="!has(self.spec.restore) || has(oldSelf.spec.restore) || !oldSelf.?status.origin.hasValue()",fieldPath=".spec.restore",message="restore cannot be added once status.origin is set: create another Topic with it, or delete this one, which applies its deletionPolicy, and apply it again"
// +kubebuilder:validation:XValidation:rule="!has(self.spec.restore) || !has(oldSelf.spec.restore) || !oldSelf.?status.restore.hasValue() || ((has(self.spec.restore.topic) ? has(oldSelf.spec.restore.topic) && self.spec.restore.topic == oldSelf.spec.restore.topic : !has(oldSelf.spec.restore.topic)) && (has(self.spec.restore.at) ? has(oldSelf.spec.restore.at) && self.spec.restore.at == oldSelf.spec.restore.at : !has(oldSelf.spec.restore.at)) && (has(self.spec.restore.from) ? has(oldSelf.spec.restore.from) && self.spec.restore.from.prefix == oldSelf.spec.restore.from.prefix && (has(self.spec.restore.from.bucket) ? has(oldSelf.spec.restore.from.bucket) && self.spec.restore.from.bucket == oldSelf.spec.restore.from.bucket : !has(oldSelf.spec.restore.from.bucket)) : !has(oldSelf.spec.restore.from)))",fieldPath=".spec.restore",message="restore.topic, restore.at and restore.from are immutable once the restore has begun: create another Topic for another source"
// +kubebuilder:validation:XValidation:rule="!self.spec.?restore.groups.orValue(false) || oldSelf.spec.?restore.groups.orValue(false) || !oldSelf.?status.restore.completedAt.hasValue()",fieldPath=".spec.restore",message="restore.groups cannot be set once the restore is complete: create another Topic with it, or reset the groups' offsets"
type Topic struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the topic.
	// +required
	Spec TopicSpec `json:"spec"`

	// status is the observed state of the topic.
	// +optional
	// +kubebuilder:default={observedGeneration: 0}
	Status TopicStatus `json:"status,omitempty"`
}

// TopicList is a list of Topics.
//
// +kubebuilder:object:root=true
type TopicList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Topic `json:"items"`
}
