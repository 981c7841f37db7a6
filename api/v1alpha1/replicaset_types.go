package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ReplicaSetSpec is the desired state of a cluster.
//
// +kubebuilder:validation:XValidation:rule="self.quorum.mode != 'Combined' || self.quorum.voters <= self.replicas",message="replicas must be at least quorum.voters when quorum.mode is Combined"
// +kubebuilder:validation:XValidation:rule="self.?defaults.?replicationFactor.orValue(self.replicas) <= self.replicas",message="defaults.replicationFactor must not exceed replicas"
// +kubebuilder:validation:XValidation:rule="!has(self.authorization) || has(self.tls)",message="authorization requires tls, because any pod could otherwise pose as a node: add tls: {}"
// +kubebuilder:validation:XValidation:rule="has(self.tls) || !has(self.listeners) || self.listeners.all(l, !l.tls)",message="a listener with tls requires spec.tls: add tls: {} to the spec"
// +kubebuilder:validation:XValidation:rule="has(self.networkPolicy) || !has(self.listeners) || self.listeners.all(l, !has(l.networkPolicyPeers))",message="networkPolicyPeers of a listener require spec.networkPolicy: add networkPolicy: {} to the spec"
type ReplicaSetSpec struct {
	// replicas is the number of brokers. After a decrease, the operator reassigns the replicas of the brokers with the
	// highest IDs and removes those brokers one at a time.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	Replicas int32 `json:"replicas"`

	// quorum configures the KRaft metadata quorum, which elects partition leaders and commits ISR changes.
	// +required
	Quorum QuorumSpec `json:"quorum"`

	// image is the container image of the nodes. A change starts a rolling update. If it is unset, a pod gets the
	// operator's --node-image when it is created.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:Pattern=`^\S+$`
	Image string `json:"image,omitempty"`

	// storage configures the volume of each broker.
	// +required
	Storage StorageSpec `json:"storage"`

	// defaults holds cluster-wide replication and topic creation settings. A topic can override minInSyncReplicas and
	// flush.
	// +optional
	Defaults *Defaults `json:"defaults,omitempty"`

	// reassignment limits the rate and concurrency of partition reassignments.
	// +optional
	Reassignment *ReassignmentSpec `json:"reassignment,omitempty"`

	// transactions enables transactions in an upgraded cluster, and limits them.
	// +optional
	Transactions *TransactionsSpec `json:"transactions,omitempty"`

	// resources sets the compute resources of each node's container. A change starts a rolling update.
	// +optional
	Resources *Resources `json:"resources,omitempty"`

	// pods customizes the pods. A change starts a rolling update.
	// +optional
	Pods *PodsSpec `json:"pods,omitempty"`

	// rack enables rack-aware replica placement and fetching from followers. A change starts a rolling update.
	// +optional
	Rack *RackSpec `json:"rack,omitempty"`

	// listeners lists the ports on which the brokers serve clients. Defaults to one plaintext listener without
	// authentication, named internal, on port 9092. Adding or removing one starts a rolling update.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a.port == b.port))",message="two listeners have the same port: give each its own"
	Listeners *[]Listener `json:"listeners,omitempty"`

	// tls enables mutual TLS among the nodes and with the operator. Adding it to or removing it from a running cluster
	// takes 3 rolling updates.
	// +optional
	TLS *TLSSpec `json:"tls,omitempty"`

	// authorization enables ACLs: a client may do only what an ACL allows. It requires tls. A change starts a rolling
	// update.
	// +optional
	Authorization *AuthorizationSpec `json:"authorization,omitempty"`

	// networkPolicy makes the operator maintain a NetworkPolicy that restricts access to the nodes.
	// +optional
	NetworkPolicy *NetworkPolicySpec `json:"networkPolicy,omitempty"`

	// updateStrategy configures rolling updates.
	// +optional
	UpdateStrategy *UpdateStrategy `json:"updateStrategy,omitempty"`

	// restartedAt requests a rolling restart: set it to the current time, such as 2026-01-31T12:00:00Z. Each new value
	// restarts every node once. Removing the field restarts nothing.
	// +optional
	RestartedAt *metav1.Time `json:"restartedAt,omitempty"`

	// rebalance configures when the operator evens out replicas, leaders and bytes across the brokers. Without it, the
	// operator only reports an imbalance, in the Balanced condition.
	// +optional
	Rebalance *RebalanceSpec `json:"rebalance,omitempty"`

	// paused suspends rolling updates, scale-downs, rebalancing, voter changes and the restarts that release deleted
	// PVCs. The operator still recreates missing pods, from the current spec, and updates the status.
	// +optional
	Paused bool `json:"paused,omitempty"`

	// hibernate stops all pods and keeps their PVCs. Setting it to false starts the cluster again.
	// +optional
	Hibernate bool `json:"hibernate,omitempty"`

	// adopt selects the retained PVCs that a new ReplicaSet starts from. By default it adopts the PVCs left by a
	// ReplicaSet of the same name if they all belong to one cluster, and creates an empty cluster if there are none.
	// +optional
	Adopt *AdoptSpec `json:"adopt,omitempty"`
}

// AdoptSpec selects retained PVCs.
type AdoptSpec struct {
	// clusterId is the value of the annotation replication.highwater.dev/cluster-id on the PVCs to adopt. The operator
	// waits for such PVCs instead of creating an empty cluster. It cannot change the id of a cluster that has started.
	// +required
	// +kubebuilder:validation:MaxLength=22
	// +kubebuilder:validation:XValidation:rule="self.matches('^[A-Za-z0-9_-]{22}$')",message="adopt.clusterId must be a cluster id of 22 characters: copy it from the PVC annotation replication.highwater.dev/cluster-id"
	ClusterID string `json:"clusterId"`
}

// ReassignmentSpec limits the rate and concurrency of partition reassignments.
//
// +kubebuilder:validation:MinProperties=1
type ReassignmentSpec struct {
	// maxBytesPerSecond limits the total rate at which each broker fetches for replicas that reassignments add to it.
	// In-sync replicas are never throttled. Defaults to no limit. A change applies within about 2 minutes, without a
	// restart.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Ti')))",optionalOldSelf=true,message="reassignment.maxBytesPerSecond must be between 1Ki and 1Ti: write a size like 20Mi or 20M (no trailing B; m means thousandths of a byte)"
	MaxBytesPerSecond *resource.Quantity `json:"maxBytesPerSecond,omitempty"`

	// maxConcurrent is the number of reassignments in progress at which a scale-down or rebalance waits before it starts
	// another. Reassignments that you request count towards it, but never wait. Defaults to 8.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	MaxConcurrent *int32 `json:"maxConcurrent,omitempty"`
}

// QuorumMode selects which pods are voters of the metadata quorum.
// +kubebuilder:validation:Enum=Dedicated;Combined
type QuorumMode string

const (
	// QuorumDedicated runs the voters in separate pods, with node IDs starting at 1000.
	QuorumDedicated QuorumMode = "Dedicated"
	// QuorumCombined makes the first brokers voters too. Losing a majority of them also stops leader elections and
	// partition status updates.
	QuorumCombined QuorumMode = "Combined"
)

// QuorumSpec configures the metadata quorum.
//
// +kubebuilder:validation:XValidation:rule="self.mode == 'Dedicated' || !has(self.storage)",message="quorum.storage requires mode Dedicated: Combined voters use the broker's volume"
// +kubebuilder:validation:XValidation:rule="self.mode == 'Dedicated' || !has(self.resources)",message="quorum.resources requires mode Dedicated: Combined voters use spec.resources"
type QuorumSpec struct {
	// voters is the number of voters (KRaft controllers). It must be odd. After a change, the operator adds or removes
	// voters one at a time. It adds a voter once it has caught up, and removes lagging voters first and the leader
	// last.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=9
	// +kubebuilder:validation:XValidation:rule="self % 2 == 1",message="quorum.voters must be odd"
	Voters int32 `json:"voters"`

	// mode is Dedicated to run the voters in separate pods, or Combined to make the first brokers voters too.
	// Immutable.
	// +optional
	// +kubebuilder:default=Dedicated
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="quorum.mode is immutable: create a ReplicaSet with another name, and move the clients and records to it"
	Mode QuorumMode `json:"mode,omitempty"`

	// storage configures the volume of each dedicated voter. Defaults to 1Gi in the brokers' storage class.
	// +optional
	Storage *QuorumStorageSpec `json:"storage,omitempty"`

	// resources sets the compute resources of each dedicated voter. Defaults to spec.resources. A change starts a
	// rolling update of the voters.
	// +optional
	Resources *Resources `json:"resources,omitempty"`

	// snapshots configures metadata snapshots and their retention. A change applies within about 2 minutes, without a
	// restart.
	// +optional
	Snapshots *SnapshotsSpec `json:"snapshots,omitempty"`
}

// SnapshotsSpec configures metadata snapshots and their retention. A node that falls behind the start of the
// leader's metadata log installs a snapshot to catch up.
//
// +kubebuilder:validation:MinProperties=1
type SnapshotsSpec struct {
	// maxNewRecordBytes is the amount of new metadata that triggers a snapshot
	// (metadata.log.max.record.bytes.between.snapshots). Defaults to 20Mi, or 1/32 of the volume if that is less.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Gi')))",optionalOldSelf=true,message="quorum.snapshots.maxNewRecordBytes must be between 1Ki and 1Gi: write a size like 20Mi or 20M (no trailing B; m means thousandths of a byte)"
	MaxNewRecordBytes *resource.Quantity `json:"maxNewRecordBytes,omitempty"`

	// maxInterval is the maximum time between snapshots while there is new metadata
	// (metadata.log.max.snapshot.interval.ms). Defaults to 1h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 7 * 24 * 3600",message="quorum.snapshots.maxInterval must be between 1s and 168h: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d)"
	MaxInterval *Duration `json:"maxInterval,omitempty"`

	// retention limits the stored snapshots and metadata log. The 2 latest snapshots, and the log after the older one,
	// are always kept.
	// +optional
	Retention *SnapshotRetention `json:"retention,omitempty"`
}

// SnapshotRetention limits the metadata that a node keeps.
//
// +kubebuilder:validation:MinProperties=1
type SnapshotRetention struct {
	// size is the combined size of snapshots and log above which the oldest are deleted (metadata.max.retention.bytes).
	// Defaults to 100Mi, or 1/8 of the volume if that is less.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Ti')))",optionalOldSelf=true,message="quorum.snapshots.retention.size must be between 1Ki and 1Ti: write a size like 20Mi or 20M (no trailing B; m means thousandths of a byte)"
	Size *resource.Quantity `json:"size,omitempty"`

	// age is how long a snapshot is kept (metadata.max.retention.ms). Defaults to 7d.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1m') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 365 * 24 * 3600",message="quorum.snapshots.retention.age must be between 1m and 8760h: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d)"
	Age *Duration `json:"age,omitempty"`
}

// QuorumStorageSpec configures the volume of a dedicated voter.
type QuorumStorageSpec struct {
	// size is the requested volume size. It can be increased if the storage class allows volume expansion, and
	// decreased down to status.volumes.voterSize.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi')) && !quantity(string(self)).isGreaterThan(quantity('8Ei')))",optionalOldSelf=true,message="size must be above 0, from 1Mi to 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Size resource.Quantity `json:"size"`

	// storageClassName is the StorageClass of the volume. Defaults to that of the brokers. Immutable once a voter has
	// a volume.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClassName *string `json:"storageClassName,omitempty"`
}

// StorageSpec configures the volume of a broker.
type StorageSpec struct {
	// size is the requested volume size. It can be increased if the storage class allows volume expansion, and
	// decreased down to status.volumes.brokerSize.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi')) && !quantity(string(self)).isGreaterThan(quantity('8Ei')))",optionalOldSelf=true,message="size must be above 0, from 1Mi to 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Size resource.Quantity `json:"size"`

	// storageClassName is the StorageClass of the volume. Defaults to the Kubernetes cluster's default StorageClass.
	// Immutable once a broker has a volume.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClassName *string `json:"storageClassName,omitempty"`

	// retention controls whether the PVCs of brokers and voters are kept (Retain) or deleted with all their records
	// (Delete) when the ReplicaSet is deleted. It also applies to the PVC of a node that is removed by scaling
	// down. Defaults to Retain.
	// +optional
	Retention *VolumeRetention `json:"retention,omitempty"`
}

// VolumeRetention controls whether a PVC is deleted with its ReplicaSet, or when its node is removed.
// +kubebuilder:validation:Enum=Retain;Delete
type VolumeRetention string

const (
	// VolumesRetain keeps the PVCs.
	VolumesRetain VolumeRetention = "Retain"
	// VolumesDelete deletes the PVCs and all records on them.
	VolumesDelete VolumeRetention = "Delete"
)

// Defaults holds cluster-wide replication and topic creation settings.
type Defaults struct {
	// replicaLagTimeMax is how long a follower can lag before the leader removes it from the ISR
	// (replica.lag.time.max.ms). Defaults to 30s. A change starts a rolling update of the brokers.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('500ms') && duration(self) <= duration('1h')",message="replicaLagTimeMax must be between 500ms and 1h: write a duration like 30s (units: ms, s, m, h)"
	ReplicaLagTimeMax *Duration `json:"replicaLagTimeMax,omitempty"`

	// minInSyncReplicas is the minimum ISR size for writes with acks=all to topics that do not set their own. Defaults
	// to 1, and to 2 for a new __consumer_offsets or __transaction_state with 3 replicas.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	MinInSyncReplicas *int32 `json:"minInSyncReplicas,omitempty"`

	// flush controls when a replica acknowledges a record: after writing it to the page cache (PageCache) or after
	// fsync (Always). Defaults to PageCache. A change starts a rolling update of the brokers. The topic config
	// flush.messages overrides it: 1 means Always, and any other value PageCache.
	// +optional
	Flush *FlushPolicy `json:"flush,omitempty"`

	// slowLeaderDetection transfers leadership from a broker with a slow disk to other in-sync replicas. A broker is
	// slow if, for 10s, its appends average at least 500ms and 5 times those of its followers. Defaults to Enabled. A
	// change applies without a restart.
	// +optional
	SlowLeaderDetection *SlowLeaderDetection `json:"slowLeaderDetection,omitempty"`

	// autoCreateTopics lets Kafka clients create a topic by using it (auto.create.topics.enable). Such a topic has no
	// Partition object until one adopts it. Defaults to false. A change applies within about 2 minutes, without a
	// restart.
	// +optional
	AutoCreateTopics bool `json:"autoCreateTopics,omitempty"`

	// partitions is the partition count of topics that Kafka clients create without specifying one (num.partitions).
	// Defaults to 1. A change applies within about 2 minutes, without a restart.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	Partitions *int32 `json:"partitions,omitempty"`

	// replicationFactor is that of topics that Kafka clients create without specifying one
	// (default.replication.factor). It does not apply to Partition objects. With autoCreateTopics it defaults to 3, or
	// to replicas if that is less; otherwise to 1. A change applies within about 2 minutes, without a restart.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	ReplicationFactor *int32 `json:"replicationFactor,omitempty"`
}

// SlowLeaderDetection controls whether a broker with a slow disk transfers its leaderships.
// +kubebuilder:validation:Enum=Enabled;Disabled
type SlowLeaderDetection string

const (
	// SlowLeaderDetectionEnabled transfers leadership and emits a LeaderTooSlow event for each Partition.
	SlowLeaderDetectionEnabled SlowLeaderDetection = "Enabled"
	// SlowLeaderDetectionDisabled keeps a slow leader until it is fenced or shuts down.
	SlowLeaderDetectionDisabled SlowLeaderDetection = "Disabled"
)

// FlushPolicy controls when a replica acknowledges a record, and so the durability of writes with acks=all.
// +kubebuilder:validation:Enum=PageCache;Always
type FlushPolicy string

const (
	// FlushPageCache acknowledges a record once it is in the page cache, as Kafka does. Acknowledged records survive
	// any process crash, and simultaneous crashes of fewer hosts than minInSyncReplicas.
	FlushPageCache FlushPolicy = "PageCache"
	// FlushAlways acknowledges a record after fsync. Acknowledged records survive a power loss on all hosts if one
	// in-sync replica keeps its disk.
	FlushAlways FlushPolicy = "Always"
)
