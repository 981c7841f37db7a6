package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// PartitionSpec is the desired state of one partition of a topic.
//
// The Partition with index 0 sets the topic-level fields: replicationFactor, minInSyncReplicas,
// uncleanLeaderElection, retention, tiering, config and deletionPolicy. Other indexes must omit them or set the same
// values.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.replicationFactor) && has(self.assignment))",message="set replicationFactor or assignment, not both"
// +kubebuilder:validation:XValidation:rule="self.index > 0 || has(self.replicationFactor) || has(self.assignment) || has(self.managedBy)",message="index 0 configures the topic: set replicationFactor or assignment"
// +kubebuilder:validation:XValidation:rule="!has(self.minInSyncReplicas) || !has(self.replicationFactor) || self.minInSyncReplicas <= self.replicationFactor",message="minInSyncReplicas must not exceed replicationFactor"
// +kubebuilder:validation:XValidation:rule="!has(self.minInSyncReplicas) || !has(self.assignment) || self.minInSyncReplicas <= size(self.assignment)",message="minInSyncReplicas must not exceed the number of brokers in assignment"
// +kubebuilder:validation:XValidation:rule="has(self.topic) == has(oldSelf.topic) && (!has(self.topic) || self.topic == oldSelf.topic)",message="topic is immutable: create a Partition with another name and delete this one, which applies its deletionPolicy"
// +kubebuilder:validation:XValidation:rule="self.replicaSetRef.name == oldSelf.replicaSetRef.name",fieldPath=".replicaSetRef.name",message="replicaSetRef.name is immutable: create a Partition with another name and delete this one, which applies its deletionPolicy"
// +kubebuilder:validation:XValidation:rule="(has(self.replicaSetRef.__namespace__) ? has(oldSelf.replicaSetRef.__namespace__) && self.replicaSetRef.__namespace__ == oldSelf.replicaSetRef.__namespace__ : !has(oldSelf.replicaSetRef.__namespace__))",fieldPath=".replicaSetRef.namespace",message="replicaSetRef.namespace is immutable"
// +kubebuilder:validation:XValidation:rule="has(self.managedBy) == has(oldSelf.managedBy)",message="managedBy is immutable: create a Partition with another name and delete this one, which applies its deletionPolicy"
// +kubebuilder:validation:XValidation:rule="!has(self.managedBy) || has(self.topic)",message="managedBy requires topic: set it to the status.topic of the Topic"
// +kubebuilder:validation:XValidation:rule="!has(self.managedBy) || !(has(self.replicationFactor) || has(self.minInSyncReplicas) || has(self.uncleanLeaderElection) || has(self.retention) || has(self.tiering) || has(self.deletionPolicy))",message="with managedBy, the only setting is assignment: move the others to the Topic"
type PartitionSpec struct {
	// replicaSetRef references the ReplicaSet that hosts the partition. It must be in the same namespace, unless the
	// Partition belongs to a Topic. Immutable.
	// +required
	ReplicaSetRef ReplicaSetReference `json:"replicaSetRef"`

	// topic is the name of the Kafka topic. Defaults to the name of the Partition. Immutable.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=249
	// +kubebuilder:validation:Pattern=`^[a-zA-Z0-9._-]+$`
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('__')",message="topic names starting with __ are reserved for internal topics"
	// +kubebuilder:validation:XValidation:rule="self != '.' && self != '..'",message="topic must not be . or .."
	Topic string `json:"topic,omitempty"`

	// index is the partition number within the topic. Indexes must be contiguous: a partition is created only once all
	// lower indexes exist. Immutable.
	// +optional
	// +kubebuilder:default=0
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=9999
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="index is immutable: create a Partition with another name and delete this one, which applies its deletionPolicy"
	Index int32 `json:"index"`

	// managedBy Topic makes this Partition a view of one partition of the Topic in the same namespace that names topic.
	// It reports the partition's state, and pins it if assignment is set. It never creates, configures or deletes
	// anything. Immutable.
	// +optional
	ManagedBy PartitionManager `json:"managedBy,omitempty"`

	// replicationFactor is the number of replicas, placed on brokers automatically. Changing it starts a reassignment.
	// Without managedBy, index 0 requires either replicationFactor or assignment. Other indexes that set neither
	// inherit the replicationFactor of index 0.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	ReplicationFactor *int32 `json:"replicationFactor,omitempty"`

	// assignment lists the IDs of the brokers that host a replica; the first is the preferred leader. Changing it
	// starts a reassignment: new replicas copy the partition, and old ones are removed once all new ones are in sync.
	// Restoring the previous value before then cancels the reassignment. Mutually exclusive with replicationFactor.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:Minimum=0
	// +kubebuilder:validation:items:Maximum=999
	// +kubebuilder:validation:XValidation:rule="self.all(n, self.exists_one(m, m == n))",message="assignment must not contain duplicates"
	Assignment []int32 `json:"assignment,omitempty"`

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

	// retention limits the age and size of the log.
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

	// deletionPolicy controls whether the topic and its records are deleted with the topic's last Partition (Delete) or
	// kept (Retain). Defaults to Retain on index 0; other indexes inherit it. Retain on any Partition of the topic
	// keeps the topic, in any order of deletion. For an adopted topic, Delete stalls index 0 until its annotation
	// replication.highwater.dev/confirm-delete has the status.topicId.
	// +optional
	DeletionPolicy *DeletionPolicy `json:"deletionPolicy,omitempty"`
}

// ReplicaSetReference references a Highwater ReplicaSet.
type ReplicaSetReference struct {
	// name of the ReplicaSet.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=50
	Name string `json:"name"`

	// namespace of the ReplicaSet. Defaults to that of this object. A ReplicaSet in another namespace must list this one
	// in spec.tenants.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace,omitempty"`
}

// ConfigValue is the value of a topic config in Kafka's text form. A manifest may also give it as a number, a boolean
// or a list of strings.
// +kubebuilder:validation:Type=""
// +kubebuilder:pruning:PreserveUnknownFields
type ConfigValue string

// Retention limits the age and size of a log.
// +kubebuilder:validation:MinProperties=1
type Retention struct {
	// time is how long a segment is kept after its newest record (retention.ms), such as 90m or 7d. Defaults to 7d.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1s')",message="retention.time must be at least 1s and below 100000d: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d); for no limit, set retention.ms: -1 in config instead"
	Time *Duration `json:"time,omitempty"`

	// size is the log size per partition above which the oldest segments are deleted (retention.bytes), such as 500Mi.
	// Defaults to no limit.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('8Ei')))",optionalOldSelf=true,message="retention.size must be above 0, from 1Ki to 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte); for no limit, set retention.bytes: -1 in config instead"
	Size *resource.Quantity `json:"size,omitempty"`
}

// DeletionPolicy controls whether a topic is deleted with its last Partition.
// +kubebuilder:validation:Enum=Retain;Delete
type DeletionPolicy string

const (
	// DeletionRetain keeps the topic and its records.
	DeletionRetain DeletionPolicy = "Retain"
	// DeletionDelete deletes the topic, with all its records, with its last Partition.
	DeletionDelete DeletionPolicy = "Delete"
)

// Origin indicates whether the operator created or adopted a partition.
// +kubebuilder:validation:Enum=Created;Adopted
type Origin string

const (
	// OriginCreated means that the operator created the partition for this Partition.
	OriginCreated Origin = "Created"
	// OriginAdopted means that the partition already existed. Deleting its topic needs a confirmation.
	OriginAdopted Origin = "Adopted"
)

// ReplicaState is the replication state of a replica.
// +kubebuilder:validation:Enum=InSync;CatchingUp;Offline;Adding;Removing
type ReplicaState string

const (
	// ReplicaInSync is a member of the ISR.
	ReplicaInSync ReplicaState = "InSync"
	// ReplicaCatchingUp is outside the ISR on an active broker.
	ReplicaCatchingUp ReplicaState = "CatchingUp"
	// ReplicaOffline is outside the ISR on a broker that is fenced, shutting down or unregistered.
	ReplicaOffline ReplicaState = "Offline"
	// ReplicaAdding is being added by a reassignment and is not in the ISR yet. It does not count as out of sync.
	ReplicaAdding ReplicaState = "Adding"
	// ReplicaRemoving is in the ISR and is removed when the reassignment completes.
	ReplicaRemoving ReplicaState = "Removing"
)

// ReplicaStatus is the observed state of one replica. It is updated only on state transitions.
type ReplicaStatus struct {
	// id is the broker ID.
	// +required
	ID int32 `json:"id"`

	// state is the replication state. CatchingUp and Offline replicas are outside the ISR, on an active and an inactive
	// broker respectively. Adding and Removing occur during a reassignment.
	// +required
	State ReplicaState `json:"state"`

	// since is when the operator first observed this state.
	// +required
	Since metav1.Time `json:"since"`

	// reason is why the replica left the ISR.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason,omitempty"`

	// lagOffsets is how many records the replica was behind when it left the ISR.
	// +optional
	LagOffsets *int64 `json:"lagOffsets,omitempty"`

	// lagMillis is the time in milliseconds since the replica was last caught up, measured when it left the ISR.
	// +optional
	LagMillis *int64 `json:"lagMillis,omitempty"`

	// damage is set from when the broker reports corrupt records in this replica until they are repaired.
	// +optional
	Damage *ReplicaDamage `json:"damage,omitempty"`

	// exits lists the replica's recent removals from the ISR, oldest first. 3 within 10 minutes count as flapping.
	// Expired entries are dropped at the next removal.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4
	Exits []ISRExit `json:"exits,omitempty"`

	// flapping is set from the replica's third removal from the ISR within 10 minutes until it has neither left nor
	// joined for 10 minutes. While it is set, ISR changes update the status only every 30s. Changes of the leader and of
	// MinISRSatisfied, and an offline log directory, are still reported immediately.
	// +optional
	Flapping *ReplicaFlapping `json:"flapping,omitempty"`
}

// ISRExit records one removal of a replica from the ISR.
type ISRExit struct {
	// time is when the operator observed the removal.
	// +required
	Time metav1.Time `json:"time"`

	// partitionEpoch is the epoch of the removal, or the later epoch at which the operator observed it.
	// +required
	PartitionEpoch int32 `json:"partitionEpoch"`

	// reason is why the replica left the ISR, if known.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason,omitempty"`
}

// ReplicaFlapping describes a period in which a replica repeatedly leaves and rejoins the ISR.
type ReplicaFlapping struct {
	// since is the time of the first ISR removal in this period.
	// +required
	Since metav1.Time `json:"since"`

	// partitionEpoch is the epoch of the first ISR removal. It identifies the period.
	// +required
	PartitionEpoch int32 `json:"partitionEpoch"`

	// exits is the number of ISR removals in this period, as of lastChange.
	// +required
	Exits int32 `json:"exits"`

	// lastChange is when the status last recorded that the replica left or joined the ISR.
	// +required
	LastChange metav1.Time `json:"lastChange"`

	// reason is the most recent known reason for an ISR removal.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason,omitempty"`
}

// ReplicaDamage describes the corrupt range of a replica's log, as reported when it was detected.
type ReplicaDamage struct {
	// since is when the operator observed the corruption.
	// +required
	Since metav1.Time `json:"since"`

	// fromOffset is the first unreadable offset. It is unset if the operator did not receive the broker's report.
	// +optional
	FromOffset *int64 `json:"fromOffset,omitempty"`

	// toOffset is the exclusive end of the corrupt range. The range may also contain readable records.
	// +optional
	ToOffset *int64 `json:"toOffset,omitempty"`

	// lost lists the corrupt offsets that no other replica and no bucket has either. Only the leader reports them, once
	// all have responded. If there are more than 32 ranges, the last one covers the rest.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Lost []OffsetRange `json:"lost,omitempty"`
}

// OffsetRange is a range of a partition's offsets.
type OffsetRange struct {
	// fromOffset is the first offset.
	// +required
	FromOffset int64 `json:"fromOffset"`

	// toOffset is the exclusive end.
	// +required
	ToOffset int64 `json:"toOffset"`
}

// DeletionStatus identifies a removed replica whose data may still be on the broker's disk.
type DeletionStatus struct {
	// id is the broker ID.
	// +required
	ID int32 `json:"id"`

	// partitionEpoch is the last observed epoch in which the broker was assigned a replica.
	// +required
	PartitionEpoch int32 `json:"partitionEpoch"`

	// asOf is the metadata log position at which the operator observed the removal.
	// +required
	AsOf MetadataPosition `json:"asOf"`
}

// PartitionStatus is the observed state of a partition, based on committed metadata.
type PartitionStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions has the types Accepted, Ready, InSync, MinISRSatisfied, Intact, Reassigning, Reconciling and Stalled.
	// A partition of a compacted topic also has Compacted, and one of a mirrored topic has CaughtUp. TransactionOverdue is
	// absent until it first becomes True. A partition that is tiered or backed up has UploadsCurrent once its leader reports.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// clusterId is the ID of the Kafka cluster that this status describes. It changes if the ReplicaSet is recreated
	// without its PVCs.
	// +optional
	// +kubebuilder:validation:MaxLength=22
	ClusterID string `json:"clusterId,omitempty"`

	// topic is the effective topic name.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Topic string `json:"topic,omitempty"`

	// topicId is the Kafka topic ID. A recreated topic has a different ID.
	// +optional
	// +kubebuilder:validation:MaxLength=22
	TopicID string `json:"topicId,omitempty"`

	// origin is Created if the operator created the partition for this object, or Adopted if it already existed.
	// +optional
	Origin Origin `json:"origin,omitempty"`

	// leader is the broker ID of the partition leader, or -1 if there is no leader.
	// +optional
	Leader *int32 `json:"leader,omitempty"`

	// leaderEpoch increases with every leader election, and when a reassignment removes a replica.
	// +optional
	LeaderEpoch *int32 `json:"leaderEpoch,omitempty"`

	// partitionEpoch increases with every change to the partition's metadata.
	// +optional
	PartitionEpoch *int32 `json:"partitionEpoch,omitempty"`

	// assignment lists the brokers that host a replica, including replicas being added or removed. The first is the
	// preferred leader.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Assignment []int32 `json:"assignment,omitempty"`

	// adding lists the replicas that the current reassignment is adding.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Adding []int32 `json:"adding,omitempty"`

	// removing lists the replicas that are removed when the current reassignment completes.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Removing []int32 `json:"removing,omitempty"`

	// pendingDeletion lists the brokers that have not yet confirmed deleting the data of a removed replica.
	// Unregistered brokers are dropped from the list.
	// +optional
	// +listType=map
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=128
	PendingDeletion []DeletionStatus `json:"pendingDeletion,omitempty"`

	// isr lists the in-sync replicas.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	ISR []int32 `json:"isr,omitempty"`

	// elr lists the eligible leader replicas (KIP-966). They left the ISR while it was below minInSyncReplicas and have
	// all committed records. If the ISR is empty, the first of them to return becomes leader.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	ELR []int32 `json:"elr,omitempty"`

	// lastKnownLeader is the previous leader of a partition that has no leader. If the ISR and ELR are both empty, its
	// return elects it or a replica whose log extends its own, which can lose acknowledged records.
	// +optional
	LastKnownLeader *int32 `json:"lastKnownLeader,omitempty"`

	// candidates lists the replicas of a partition that has no leader, from best to worst for an unclean election: by
	// last leader epoch, then by log end offset. kubectl highwater elect makes one of them leader.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Candidates []CandidateStatus `json:"candidates,omitempty"`

	// minInSyncReplicas is the effective minimum ISR size: the configured value, capped at the number of replicas
	// excluding those being added.
	// +optional
	MinInSyncReplicas *int32 `json:"minInSyncReplicas,omitempty"`

	// flush is Always if all replicas fsync a record before they acknowledge it, and otherwise PageCache. It follows from
	// the topic's flush.messages or the ReplicaSet's defaults.flush, and for Auto from the brokers' hosts.
	// +optional
	Flush FlushPolicy `json:"flush,omitempty"`

	// deletionPolicy is the effective policy of the topic: Retain if any of its Partitions retains it, or Delete is not confirmed. It is
	// Retain on the Partitions of a Topic, because deleting them never deletes records.
	// +optional
	DeletionPolicy DeletionPolicy `json:"deletionPolicy,omitempty"`

	// inheritedDeletionPolicy is the final policy of the topic's deleted Partitions: Retain if any of them had Retain,
	// otherwise Delete if index 0 had Delete.
	// +optional
	InheritedDeletionPolicy DeletionPolicy `json:"inheritedDeletionPolicy,omitempty"`

	// config holds the topic configs that are committed for the topic; all others have their defaults. Only index 0
	// reports it.
	// +optional
	Config map[string]string `json:"config,omitempty"`

	// managedConfigKeys lists the configs that this Partition has set and that may have another writer: those that a Mirror
	// copies, and the throttled-replicas configs. Removing one from the spec counts as an omission; the operator leaves the
	// others to their writer. On an adopted topic, * stands for all configs without another writer.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=128
	ManagedConfigKeys []string `json:"managedConfigKeys,omitempty"`

	// ownedPartitions is the topic's partition count when the operator last verified that it had created all of them, or
	// that their deletion is confirmed. The operator deletes a topic only if it still has this count.
	// +optional
	OwnedPartitions *int32 `json:"ownedPartitions,omitempty"`

	// replicas has one entry for each broker in the assignment.
	// +optional
	// +listType=map
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=64
	Replicas []ReplicaStatus `json:"replicas,omitempty"`

	// asOf is the metadata log position that this status reflects. It advances only when the status changes.
	// +optional
	AsOf *MetadataPosition `json:"asOf,omitempty"`
}

// Partition is one partition of a Kafka topic: a replicated log hosted by a ReplicaSet.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=partitions,singular=partition,shortName=hwp,categories=highwater
// +kubebuilder:subresource:status
// +kubebuilder:selectablefield:JSONPath=`.spec.topic`
// +kubebuilder:printcolumn:name="Topic",type=string,JSONPath=`.status.topic`
// +kubebuilder:printcolumn:name="Index",type=integer,JSONPath=`.spec.index`
// +kubebuilder:printcolumn:name="Leader",type=integer,JSONPath=`.status.leader`
// +kubebuilder:printcolumn:name="Epoch",type=integer,JSONPath=`.status.leaderEpoch`
// +kubebuilder:printcolumn:name="Replicas",type=string,JSONPath=`.status.assignment`
// +kubebuilder:printcolumn:name="ISR",type=string,JSONPath=`.status.isr`
// +kubebuilder:printcolumn:name="Min-ISR",type=integer,JSONPath=`.status.minInSyncReplicas`
// +kubebuilder:printcolumn:name="In-Sync",type=string,JSONPath=`.status.conditions[?(@.type=="InSync")].status`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="has(self.spec.topic) || size(self.metadata.name) <= 249",message="the topic name must have at most 249 characters: set spec.topic or shorten metadata.name"
type Partition struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the partition. The Partition with index 0 sets the topic-level fields; other indexes
	// must omit them or set the same values.
	// +required
	Spec PartitionSpec `json:"spec"`

	// status is the observed state of the partition.
	// +optional
	// +kubebuilder:default={observedGeneration: 0}
	Status PartitionStatus `json:"status,omitempty"`
}

// PartitionList is a list of Partitions.
//
// +kubebuilder:object:root=true
type PartitionList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Partition `json:"items"`
}
