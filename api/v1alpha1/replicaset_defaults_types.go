package v1alpha1

// Defaults holds cluster-wide replication and topic creation settings.
type Defaults struct {
	// replicaLagTimeMax is how long a follower can lag before the leader removes it from the ISR
	// (replica.lag.time.max.ms). Defaults to 30s. A change starts a rolling update of the brokers.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('500ms') && duration(self) <= duration('1h')",message="replicaLagTimeMax must be between 500ms and 1h: write a duration like 30s (units: ms, s, m, h)"
	ReplicaLagTimeMax *Duration `json:"replicaLagTimeMax,omitempty"`

	// minInSyncReplicas is the minimum ISR size for writes with acks=all to topics that do not set their own. Defaults
	// to 2. It is capped at a partition's replication factor, so a partition with 2 replicas rejects such writes while one of
	// them is down.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	MinInSyncReplicas *int32 `json:"minInSyncReplicas,omitempty"`

	// flush controls when a replica acknowledges a record: after writing it to the page cache (PageCache), after fsync
	// (Always), or after fsync only if one host could have every copy (Auto). Defaults to Auto. A change from or to Always
	// starts a rolling update of the brokers. The topic config flush.messages 1 means Always for that topic, and any other
	// value turns Always into Auto.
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

	// replicationFactor is that of Topics that omit it, and of topics that Kafka clients create without specifying one
	// (default.replication.factor). It does not apply to Partition objects. Defaults to 3, or to replicas if that is
	// less. A change applies within about 2 minutes, without a restart.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	ReplicationFactor *int32 `json:"replicationFactor,omitempty"`

	// partitionObjects controls whether Mirrors, and Topics that do not set their own, have a Partition object for each
	// partition (All) or not (None). Defaults to All. Use None above about 5,000 partitions. A change moves and deletes
	// no records, and restarts nothing.
	// +optional
	PartitionObjects PartitionObjects `json:"partitionObjects,omitempty"`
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
// +kubebuilder:validation:Enum=Auto;PageCache;Always
type FlushPolicy string

const (
	// FlushAuto acts as FlushAlways for a single replica, for a leader that acknowledges alone, and for replicas of which at
	// least 2 and at least minInSyncReplicas share a host. Otherwise it acts as FlushPageCache. Acknowledged records survive
	// the crash of any one host.
	FlushAuto FlushPolicy = "Auto"
	// FlushPageCache acknowledges a record once it is in the page cache, as Kafka does. Acknowledged records survive
	// any process crash, and host crashes that affect fewer replicas than minInSyncReplicas.
	FlushPageCache FlushPolicy = "PageCache"
	// FlushAlways acknowledges a record after fsync. Acknowledged records survive a power loss on all hosts if one
	// in-sync replica keeps its disk.
	FlushAlways FlushPolicy = "Always"
)
