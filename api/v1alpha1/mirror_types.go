package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// MirrorLabel is set on the Partitions of a Mirror. Its value is the Mirror's name.
const MirrorLabel = "replication.highwater.dev/mirror"

// MirrorSourceLabel must be "true" on a Secret with the credentials that a Mirror references. Otherwise, the permission to create
// Mirrors would allow sending any Secret of the namespace to any address.
const MirrorSourceLabel = "replication.highwater.dev/mirror-source"

// MaxMirrorPartitions limits the Partitions that the Mirrors of a ReplicaSet create. Further topics are copied without them.
const MaxMirrorPartitions = 2000

// MaxMirrors limits the Mirrors of a ReplicaSet. The oldest are accepted.
const MaxMirrors = 16

// MirrorSpec is the desired state of a mirror.
type MirrorSpec struct {
	// replicaSetRef references the ReplicaSet that receives the copy. It must be in the same namespace. Immutable.
	// +required
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="replicaSetRef is immutable: create another Mirror"
	ReplicaSetRef LocalReplicaSetReference `json:"replicaSetRef"`

	// source is the cluster to copy from. The brokers connect to it as consumers, and change nothing there.
	// The operator reads its Secrets every 30 s. While one is missing or unusable, the copy stops.
	// +required
	Source MirrorSource `json:"source"`

	// topics selects the topics to copy, including those that are created later. Names that start with __ are never
	// selected. A topic that no longer matches is still copied until it is promoted or deleted. Topics are added only
	// while all brokers respond. Unless a Topic has adopted it, a copy follows the source's cleanup.policy,
	// compression.type, delete.retention.ms, max.compaction.lag.ms, max.message.bytes, message.timestamp.after.max.ms,
	// message.timestamp.before.max.ms, message.timestamp.type, min.cleanable.dirty.ratio, min.compaction.lag.ms,
	// retention.bytes, retention.ms and segment.ms, and clients cannot change them. With a bucket, it also gets
	// remote.storage.enable, local.retention.bytes and local.retention.ms, unless it has its own.
	// +required
	Topics NameSelector `json:"topics"`

	// groups selects the consumer groups whose offsets in the mirrored topics are copied. Defaults to all, and an
	// empty include selects none. An offset beyond the end of the copy is lowered to that end. The offsets in a topic
	// with SourceTruncated are not copied.
	// +optional
	Groups *NameSelector `json:"groups,omitempty"`

	// replicationFactor applies to the topics that the Mirror creates from now on. Defaults to the number of brokers, but
	// at most 3.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	ReplicationFactor *int32 `json:"replicationFactor,omitempty"`

	// maxBytesPerSecond limits what each broker fetches from the source. Defaults to no limit.
	// +optional
	MaxBytesPerSecond ByteSize `json:"maxBytesPerSecond,omitempty"`

	// existingTopics controls a selected topic that the ReplicaSet already has. Skip, the default, only reports it. TakeOver
	// makes it read-only, compares it with the source, and continues after the records that both have. Use that for a
	// failback. A topic is not taken over while the source copies it or promotion selects it, nor if it was promoted
	// by a Mirror of this name or after this Mirror was created.
	// +optional
	ExistingTopics ExistingTopicsPolicy `json:"existingTopics,omitempty"`

	// resync consents to discarding the records that keep topics from following the source.
	// +optional
	Resync *MirrorResync `json:"resync,omitempty"`

	// promotion turns mirrored topics into ordinary ones, which accept producers. That cannot be undone.
	// +optional
	Promotion *MirrorPromotion `json:"promotion,omitempty"`
}

// LocalReplicaSetReference references a Highwater ReplicaSet in the same namespace.
type LocalReplicaSetReference struct {
	// name of the ReplicaSet.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=50
	Name string `json:"name"`
}

// MirrorSource specifies how to connect to a Kafka-compatible cluster.
//
// +kubebuilder:validation:XValidation:rule="has(self.tls) || !has(self.sasl) || self.sasl.mechanism != 'Plain'",message="the mechanism Plain requires encryption: set tls, or use ScramSHA512"
type MirrorSource struct {
	// bootstrapServers lists addresses as host:port.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=261
	// +kubebuilder:validation:items:Pattern=`^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\]):[0-9]{1,5}$`
	BootstrapServers []string `json:"bootstrapServers"`

	// tls encrypts the connections and verifies the brokers' host names. Set it to {} for a source with a public CA.
	// +optional
	TLS *MirrorTLS `json:"tls,omitempty"`

	// sasl logs in with a password.
	// +optional
	SASL *MirrorSASL `json:"sasl,omitempty"`
}

// MirrorTLS references the certificates for a source.
type MirrorTLS struct {
	// ca references the PEM certificates that the source's brokers are verified with. Defaults to the image's public CAs.
	// +optional
	CA *MirrorCA `json:"ca,omitempty"`

	// clientCertificate references a Secret with tls.crt and tls.key, or with user.crt and user.key. It must have the label
	// replication.highwater.dev/mirror-source=true.
	// +optional
	ClientCertificate *SecretReference `json:"clientCertificate,omitempty"`
}

// MirrorCA selects PEM certificates in a Secret.
type MirrorCA struct {
	SecretReference `json:",inline"`

	// key is the key in the Secret. Defaults to ca.crt.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z0-9]+$`
	Key string `json:"key,omitempty"`
}

// MirrorSASL is a login to a source.
type MirrorSASL struct {
	// mechanism is ScramSHA512, ScramSHA256 or Plain. Plain requires tls.
	// +required
	// +kubebuilder:validation:Enum=ScramSHA512;ScramSHA256;Plain
	Mechanism string `json:"mechanism"`

	// username is the name of the principal.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Username string `json:"username"`

	// passwordSecretRef references the password. The Secret must have the label
	// replication.highwater.dev/mirror-source=true.
	// +required
	PasswordSecretRef PasswordSecretReference `json:"passwordSecretRef"`
}

// NamePattern is a regular expression in RE2 syntax that must match a whole name.
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=256
type NamePattern string

// NameSelector selects the names that match an entry of include and none of exclude.
type NameSelector struct {
	// include lists patterns, such as orders or billing\..*.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Include []NamePattern `json:"include"`

	// exclude lists patterns that take precedence.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Exclude []NamePattern `json:"exclude,omitzero"`
}

// ExistingTopicsPolicy controls whether a Mirror takes over topics that it has not created.
// +kubebuilder:validation:Enum=Skip;TakeOver
type ExistingTopicsPolicy string

// Values of ExistingTopicsPolicy.
const (
	ExistingTopicsSkip     ExistingTopicsPolicy = "Skip"
	ExistingTopicsTakeOver ExistingTopicsPolicy = "TakeOver"
)

// MirrorResync consents once to discarding records. It applies to the topics that are stopped with SourceTruncated,
// SourceRecreated, Diverged or OvertakenByRetention or have RecordsMissing, and expires for the others.
type MirrorResync struct {
	// topics lists patterns for the topics.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Topics []NamePattern `json:"topics"`

	// requestedAt is the current time. The consent lapses an hour later. Set it to a later time to consent again.
	// +required
	RequestedAt metav1.Time `json:"requestedAt"`
}

// PromotionMode controls whether a promotion waits for the source.
// +kubebuilder:validation:Enum=Planned;Forced
type PromotionMode string

// Values of PromotionMode.
const (
	PromotionPlanned PromotionMode = "Planned"
	PromotionForced  PromotionMode = "Forced"
)

// MirrorPromotion requests a promotion.
type MirrorPromotion struct {
	// mode Planned waits until all selected topics have all records and no open transaction, their source has been idle for
	// quietPeriod, and the group offsets were copied once more. Forced works without the source, aborts open transactions, and
	// can lose the latest records.
	// +required
	Mode PromotionMode `json:"mode"`

	// topics lists patterns for the topics to promote. Defaults to all. In the mode Planned, matching topics that appear
	// in the source later are copied and then promoted too.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Topics []NamePattern `json:"topics,omitempty"`

	// exclude lists patterns for topics that stay mirrored and do not delay the others, such as a heartbeat topic. It
	// takes precedence over topics.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Exclude []NamePattern `json:"exclude,omitzero"`

	// quietPeriod is for how long a topic's source must receive no record before a planned promotion, from 5s to 1h.
	// Defaults to 10s.
	// +optional
	QuietPeriod *Duration `json:"quietPeriod,omitempty"`
}

// MirrorStatus is the observed state of a mirror.
type MirrorStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// listedGeneration is the last metadata.generation for which the source has listed the selected topics. A planned promotion
	// is complete only after that.
	// +optional
	ListedGeneration int64 `json:"listedGeneration,omitempty"`

	// conditions has the types Accepted, CaughtUp, Promoted, Reconciling and Stalled.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// topics is the number of topics that are mirrored and read-only.
	// +optional
	Topics int32 `json:"topics"`

	// promotedTopics is the number of topics that this Mirror has promoted.
	// +optional
	PromotedTopics int32 `json:"promotedTopics"`

	// partitions is the number of partitions of the mirrored topics.
	// +optional
	Partitions int32 `json:"partitions"`

	// caughtUpPartitions is the number of those that had all of the source's records within the last 30 s.
	// +optional
	CaughtUpPartitions int32 `json:"caughtUpPartitions"`

	// lagRecords is the number of offsets that the other partitions were last known to lack. It is updated every 30 s.
	// +optional
	LagRecords int64 `json:"lagRecords"`

	// activeGroups is the number of groups whose offsets are not copied because they have members in this cluster.
	// Once empty, such a group gets the source's offsets, except where it has read further.
	// +optional
	ActiveGroups int32 `json:"activeGroups,omitempty"`

	// problems lists up to 20 topics: those without a copy, then those that have stopped, then those that lack records
	// or have a conflicting config. If the source is gone, a forced promotion may know only these as never copied.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	Problems []MirrorFinding `json:"problems,omitempty"`

	// gaps lists up to 20 topics whose copy may differ from the source although it continues. An entry remains until the
	// topic is deleted or taken over. RecordsMissing has an entry for each partition, which also ends with a resync.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	Gaps []MirrorFinding `json:"gaps,omitempty"`

	// notices lists what to check before a promotion. They affect no condition, and remain while the source is unreachable.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	Notices []MirrorNotice `json:"notices,omitempty"`

	// guarded records the selectors that stay in force if the spec omits them.
	// +optional
	Guarded *GuardedStatus `json:"guarded,omitempty"`
}

// MirrorNotice is a difference from the source that may be intended.
type MirrorNotice struct {
	// reason is UnmatchedPattern, NotTiered, ConfigReplaced, ActiveGroups, Omitted or NotTakenOver.
	// +required
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason"`

	// message has the first names and the remedy.
	// +required
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message"`
}

// MaxMirrorFindings limits each list of a MirrorStatus.
const MaxMirrorFindings = 20

// MirrorFinding is a finding about a topic.
type MirrorFinding struct {
	// topic is the name of the Kafka topic.
	// +required
	// +kubebuilder:validation:MaxLength=249
	Topic string `json:"topic"`

	// topicId is its ID in this cluster, if it exists.
	// +optional
	// +kubebuilder:validation:MaxLength=22
	TopicID string `json:"topicId,omitempty"`

	// partition is the index of the partition whose leader has reported a problem. It is unset for a finding about the whole topic.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Partition *int32 `json:"partition,omitempty"`

	// reason is that of the condition CaughtUp for a problem, and RecordsSkipped, RecordsMissing, MarkerMissing or
	// TombstonesMayBeMissing for a gap.
	// +required
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason"`

	// message has the details and the remedy.
	// +required
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message"`
}

// Mirror copies topics and group offsets from another Kafka-compatible cluster into a ReplicaSet, with the same offsets.
// Deleting it deletes no records: its topics stay read-only until a Mirror of the same name continues or promotes them.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=mirrors,singular=mirror,shortName=hwm,categories=highwater
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.replicaSetRef.name`
// +kubebuilder:printcolumn:name="Topics",type=integer,JSONPath=`.status.topics`
// +kubebuilder:printcolumn:name="Promoted",type=integer,JSONPath=`.status.promotedTopics`
// +kubebuilder:printcolumn:name="Lag",type=integer,JSONPath=`.status.lagRecords`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.conditions[?(@.type=="CaughtUp")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 63",message="the name of a Mirror must have at most 63 characters"
type Mirror struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the mirror.
	// +required
	Spec MirrorSpec `json:"spec"`

	// status is the observed state of the mirror.
	// +optional
	// +kubebuilder:default={observedGeneration: 0}
	Status MirrorStatus `json:"status,omitempty"`
}

// MirrorList is a list of Mirrors.
//
// +kubebuilder:object:root=true
type MirrorList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Mirror `json:"items"`
}
