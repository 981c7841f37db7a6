package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// This file declares the settings in node.yaml, which the operator writes and all nodes of a cluster read.
//
// Add a new setting to brokerconfig instead. A node rejects a field that it does not know, so a new field breaks
// rolling updates and rollback. For the same reason, the operator omits a field that has every release's default.
//
// The type parameter D is a duration. Nodes parse it, whereas the operator keeps the spec's spelling so that existing
// ConfigMaps do not change.

// SettingsFile is the file's name, and its key in the ConfigMap.
const SettingsFile = "node.yaml"

// DefaultMinInSyncReplicas applies where nothing sets a min ISR. With 1, a lone leader would acknowledge records that are
// lost with its volume. A partition caps it at its replication factor.
const DefaultMinInSyncReplicas = 2

// VoterSetting is an entry of voters.
type VoterSetting struct {
	ID          ident.NodeID `json:"id"`
	DirectoryID ident.UUID   `json:"directoryId"`
	Host        string       `json:"host"`
	Port        int          `json:"port"`
	// Joins marks a voter that is not in the initial voter set and is added to the quorum later (KIP-853).
	Joins bool `json:"joins,omitempty"`
}

// DefaultSettings is the section defaults.
type DefaultSettings[D any, FlushPolicy, SlowLeaderDetection ~string] struct {
	// ReplicaLagTimeMax is how long a follower may lag before the leader takes it out of the ISR
	// (replica.lag.time.max.ms).
	ReplicaLagTimeMax D `json:"replicaLagTimeMax,omitempty"`
	// MinInSyncReplicas is min.insync.replicas where the topic does not set it.
	MinInSyncReplicas int32 `json:"minInSyncReplicas,omitempty"`
	// Flush is the flush policy of topics that do not set one.
	Flush FlushPolicy `json:"flush,omitempty"`
	// ReplicationFactor is used for topics created automatically or with -1.
	ReplicationFactor int16 `json:"replicationFactor,omitempty"`
	// ProducerIDExpiration is how long a partition remembers an idempotent producer that writes nothing
	// (producer.id.expiration.ms); a day when not set.
	ProducerIDExpiration D `json:"producerIdExpiration,omitempty"`
	// Partitions is used for topics created automatically or with -1.
	Partitions int32 `json:"partitions,omitempty"`
	// SlowLeaderDetection defaults to Enabled.
	SlowLeaderDetection SlowLeaderDetection `json:"slowLeaderDetection,omitempty"`
	// AutoCreateTopics lets a Metadata request create the topics that it names (auto.create.topics.enable).
	AutoCreateTopics bool `json:"autoCreateTopics,omitempty"`
}

// SnapshotSettings is the section snapshots.
type SnapshotSettings[D any] struct {
	// MaxNewBytes is the amount of new metadata that triggers a snapshot
	// (metadata.log.max.record.bytes.between.snapshots); 0 is 20 MiB.
	MaxNewBytes int64 `json:"maxNewBytes,omitempty"`
	// MaxInterval is the longest time between snapshots, if there are new records
	// (metadata.log.max.snapshot.interval.ms); 0 is an hour.
	MaxInterval D `json:"maxInterval,omitempty"`
	// RetentionBytes limits the total size of the snapshots and the log
	// (metadata.max.retention.bytes); 0 is 100 MiB. The latest 2 snapshots and the log after them are always kept.
	RetentionBytes int64 `json:"retentionBytes,omitempty"`
	// RetentionAge is the age at which a snapshot is deleted (metadata.max.retention.ms); 0 is a week.
	RetentionAge D `json:"retentionAge,omitempty"`
}

// ReassignmentSettings is the section reassignment.
type ReassignmentSettings struct {
	// MaxBytesPerSecond limits each node's total fetch rate for replicas being added to it, until they are in sync.
	// Existing replicas are never throttled. 0 means unlimited.
	MaxBytesPerSecond int64 `json:"maxBytesPerSecond,omitempty"`
}

// LeaderBalanceSettings is the section leaderBalance.
type LeaderBalanceSettings[D any] struct {
	// Disabled turns automatic balancing off (auto.leader.rebalance.enable=false).
	Disabled bool `json:"disabled,omitempty"`
	// Interval is the time between checks (leader.imbalance.check.interval.seconds). Defaults to 5 minutes.
	Interval D `json:"interval,omitempty"`
}

// TransactionSettings is the section transactions.
type TransactionSettings[D any] struct {
	// MaxTimeout is the longest timeout that a producer may request (transaction.max.timeout.ms); 0 is 15 minutes.
	MaxTimeout D `json:"maxTimeout,omitempty"`
	// IDExpiration is how long an unused transactional id is kept (transactional.id.expiration.ms); 0 is 7 days.
	IDExpiration D `json:"idExpiration,omitempty"`
}
