package v1alpha1

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NodeRole is the role of a node: broker, voter or both.
// +kubebuilder:validation:Enum=Data;Voter;Combined
type NodeRole string

const (
	// RoleData is a broker.
	RoleData NodeRole = "Data"
	// RoleVoter is a voter of the metadata quorum.
	RoleVoter NodeRole = "Voter"
	// RoleCombined is both a broker and a voter.
	RoleCombined NodeRole = "Combined"
)

// HoldsData reports whether nodes with this role are brokers.
func (r NodeRole) HoldsData() bool { return r == RoleData || r == RoleCombined }

// Votes reports whether nodes with this role are voters.
func (r NodeRole) Votes() bool { return r == RoleVoter || r == RoleCombined }

// NodeState is a broker's registration state in the committed metadata.
// +kubebuilder:validation:Enum=Unregistered;Fenced;Unfenced;ShuttingDown
type NodeState string

const (
	// NodeUnregistered has not registered yet.
	NodeUnregistered NodeState = "Unregistered"
	// NodeFenced cannot become a leader or join an ISR.
	NodeFenced NodeState = "Fenced"
	// NodeUnfenced is active.
	NodeUnfenced NodeState = "Unfenced"
	// NodeShuttingDown is in controlled shutdown and is transferring its leaderships.
	NodeShuttingDown NodeState = "ShuttingDown"
)

// LogDirState indicates whether a node can use its data directory.
// +kubebuilder:validation:Enum=Online;Offline
type LogDirState string

const (
	// LogDirOnline means that the directory is usable.
	LogDirOnline LogDirState = "Online"
	// LogDirOffline means that the node cannot use the directory, or that it is full. A broker accepts no records
	// until the directory recovers.
	LogDirOffline LogDirState = "Offline"
)

// NodeMetadata indicates whether a node is caught up with the metadata log.
// +kubebuilder:validation:Enum=Current;Behind
type NodeMetadata string

const (
	// MetadataCurrent means that the node reaches the quorum leader and has applied all metadata that it knows to be
	// committed.
	MetadataCurrent NodeMetadata = "Current"
	// MetadataBehind means that the node is installing a snapshot, or has failed to follow the quorum leader for
	// several seconds.
	MetadataBehind NodeMetadata = "Behind"
)

// SnapshotInstallStatus describes a metadata snapshot install in progress.
type SnapshotInstallStatus struct {
	// id identifies the install. It does not change if the node restarts or switches to another snapshot.
	// +required
	// +kubebuilder:validation:MaxLength=22
	ID string `json:"id"`

	// snapshotId is the end offset and epoch of the snapshot being installed.
	// +required
	// +kubebuilder:validation:MaxLength=64
	SnapshotID string `json:"snapshotId"`

	// startedAt is when the install started.
	// +required
	StartedAt metav1.Time `json:"startedAt"`

	// lastFailure is the reason for the most recent failed download, if any.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	LastFailure string `json:"lastFailure,omitempty"`

	// receivedBytes is how much of the snapshot the node has downloaded. It is up to 15s old.
	// +optional
	ReceivedBytes int64 `json:"receivedBytes"`

	// totalBytes is the size of the snapshot. It is unset until the first bytes arrive.
	// +optional
	TotalBytes int64 `json:"totalBytes,omitempty"`

	// restarts is how often the operator has seen receivedBytes fall since the pod was created. From 3 on, only bytes
	// beyond maxReceivedBytes count as progress.
	// +optional
	Restarts int32 `json:"restarts,omitempty"`

	// maxReceivedBytes is the highest value that receivedBytes has had.
	// +optional
	MaxReceivedBytes int64 `json:"maxReceivedBytes,omitempty"`

	// logEndOffset is the end of the node's metadata log. It advances after the download, while the node catches up.
	// +optional
	LogEndOffset int64 `json:"logEndOffset,omitempty"`

	StartupProgress `json:",inline"`
}

// MetadataLoadStatus describes the progress of a starting node that reads its snapshot and applies the metadata log.
// +structType=atomic
type MetadataLoadStatus struct {
	// readBytes is how much the node has read from its metadata directory. It reads the log several times.
	// +optional
	ReadBytes int64 `json:"readBytes"`

	// complete is true once the node has applied all metadata that it knows to be committed.
	// +optional
	Complete bool `json:"complete,omitempty"`

	StartupProgress `json:",inline"`
}

// LogRecoveryStatus describes the progress of a broker that opens its logs.
// +structType=atomic
type LogRecoveryStatus struct {
	// remainingLogs is the number of logs that the broker has yet to open.
	// +optional
	RemainingLogs int64 `json:"remainingLogs"`

	// remainingBytes is how much the broker has yet to verify after an unclean shutdown.
	// +optional
	RemainingBytes int64 `json:"remainingBytes"`

	StartupProgress `json:",inline"`
}

// StartupProgress indicates whether work that a node must finish before it is ready is advancing.
type StartupProgress struct {
	// lastProgressAt is when the operator last observed progress.
	// +optional
	LastProgressAt metav1.Time `json:"lastProgressAt,omitzero"`

	// stalled is true if the running node has reported no progress for 40s.
	// +optional
	Stalled bool `json:"stalled,omitempty"`
}

// LastSnapshotInstallStatus describes a node's most recently completed metadata snapshot install.
type LastSnapshotInstallStatus struct {
	// id identifies the install.
	// +required
	// +kubebuilder:validation:MaxLength=22
	ID string `json:"id"`

	// snapshotId is the snapshot that was installed.
	// +required
	// +kubebuilder:validation:MaxLength=64
	SnapshotID string `json:"snapshotId"`

	// bytes is the size of the snapshot, or 0 if the node caught up from the log instead.
	// +required
	Bytes int64 `json:"bytes"`

	// startedAt is when the install started.
	// +required
	StartedAt metav1.Time `json:"startedAt"`

	// endedAt is when the node had applied all metadata that was committed at startedAt.
	// +required
	EndedAt metav1.Time `json:"endedAt"`
}

// NodeStatus is the observed state of one node. It is updated on state transitions, and while a slow startup advances.
type NodeStatus struct {
	// id is the node ID.
	// +required
	ID int32 `json:"id"`

	// pod is the name of the node's pod.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Pod string `json:"pod"`

	// role is Data for a broker, Voter for a dedicated voter, or Combined for a node that is both.
	// +required
	Role NodeRole `json:"role"`

	// version is that of the binary, as the node last reported it. Nodes of 0.4.0 or earlier report none.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	// state is the broker's registration state in the committed metadata. It is unset for dedicated voters.
	// +optional
	State NodeState `json:"state,omitempty"`

	// logDir is the state of the node's data directory, or of a voter's metadata directory. It is unset until the node
	// first uses the directory.
	// +optional
	LogDir LogDirState `json:"logDir,omitempty"`

	// logDirReason is why the data directory is offline: DiskFull, ReadOnly, IOError or Unreadable.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	LogDirReason string `json:"logDirReason,omitempty"`

	// metadata indicates whether the node is caught up with the metadata log. It is unset until the node reports it.
	// +optional
	Metadata NodeMetadata `json:"metadata,omitempty"`

	// snapshotInstall is the metadata snapshot install in progress, if any.
	// +optional
	SnapshotInstall *SnapshotInstallStatus `json:"snapshotInstall,omitempty"`

	// lastSnapshotInstall is the most recently completed metadata snapshot install.
	// +optional
	LastSnapshotInstall *LastSnapshotInstallStatus `json:"lastSnapshotInstall,omitempty"`

	// metadataLoad is set from when the operator observes the node loading its metadata until its container is ready.
	// +optional
	MetadataLoad *MetadataLoadStatus `json:"metadataLoad,omitempty"`

	// logRecovery is set from when the operator observes the broker opening its logs until the broker is unfenced.
	// +optional
	LogRecovery *LogRecoveryStatus `json:"logRecovery,omitempty"`

	// flush is Always if this broker started with that value of spec.defaults.flush, and otherwise PageCache. Unset until
	// the broker reports it.
	// +optional
	Flush FlushPolicy `json:"flush,omitempty"`

	// replicaLagTimeMax is the value of spec.defaults.replicaLagTimeMax that this broker runs with. Unset until the
	// broker reports it.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	ReplicaLagTimeMax string `json:"replicaLagTimeMax,omitempty"`

	// rack is the rack with which the broker is registered, if any.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Rack string `json:"rack,omitempty"`

	// removing is true while a scale-down reassigns the broker's replicas and removes it.
	// +optional
	Removing bool `json:"removing,omitempty"`

	// podReady is true if the node's pod is Ready.
	// +required
	PodReady bool `json:"podReady"`

	// directoryId is the directory ID assigned to the node's volume.
	// +optional
	// +kubebuilder:validation:MaxLength=22
	DirectoryID string `json:"directoryId,omitempty"`

	// formatted is true once the node has used its volume. After that, an empty volume is reported as VolumeLost
	// instead of being formatted.
	// +required
	Formatted bool `json:"formatted"`
}

// QuorumStatus is the observed state of the metadata quorum.
type QuorumStatus struct {
	// leaderId is the node ID of the quorum leader (the active controller), or -1 if there is no leader.
	// +required
	LeaderID int32 `json:"leaderId"`

	// epoch is the quorum's leader epoch.
	// +required
	Epoch int32 `json:"epoch"`

	// voters lists the node IDs in the latest committed voter set.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Voters []int32 `json:"voters,omitempty"`

	// observers lists the nodes that are joining or have left the voter set. They replicate the metadata log but do not
	// vote.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Observers []int32 `json:"observers,omitempty"`
}

// ListenerStatus describes a client listener.
type ListenerStatus struct {
	// name of the listener.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`

	// bootstrap is the comma-separated host:port list to use as bootstrap.servers. It is empty until all brokers serve
	// the listener and it has an address.
	// +required
	// +kubebuilder:validation:MaxLength=1024
	Bootstrap string `json:"bootstrap"`

	// port is the listener's port in the spec. Like the following fields, it is omitted without spec.listeners.
	// +optional
	Port int32 `json:"port,omitempty"`

	// type is how clients reach the listener.
	// +optional
	Type ListenerType `json:"type,omitempty"`

	// state is Ready, Pending until all brokers serve the listener and have an address, Changing while a broker serves
	// it with the previous settings, or Removing.
	// +optional
	State ListenerState `json:"state,omitempty"`

	// security is how clients must connect. It is omitted for plaintext without authentication.
	// +optional
	Security *ListenerSecurity `json:"security,omitempty"`

	// routeProblem is set while one of the listener's TLSRoutes or Routes is missing or not accepted.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	RouteProblem string `json:"routeProblem,omitempty"`

	// routeRejectedSince is set while the bootstrap route is known to carry no clients. After 2 minutes, a change of the
	// listener's addresses no longer waits for a maintenance window.
	// +optional
	RouteRejectedSince *metav1.Time `json:"routeRejectedSince,omitempty"`

	// connectionProblem is set while the operator reaches no broker at an address of the listener's TLSRoutes or Routes.
	// It does not affect readiness, because clients may use another network.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	ConnectionProblem string `json:"connectionProblem,omitempty"`

	// oidcProblem is set while a broker cannot fetch the keys of the listener's OIDC provider.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	OIDCProblem string `json:"oidcProblem,omitempty"`

	// oidcBrokers lists the brokers that cannot fetch the OIDC provider's keys. It is unset if there is none.
	// +optional
	OIDCBrokers *OIDCBrokers `json:"oidcBrokers,omitempty"`

	// applied is the entry of spec.listeners that is in force, as JSON. While state is Changing or Removing, it is the
	// previous entry, which new pods get for as long as restarts wait.
	// ---
	// An object would repeat the rules of Listener, for which the CRD's CEL cost budget has no room.
	// +optional
	// +kubebuilder:validation:MaxLength=1572864
	Applied string `json:"applied,omitempty"`
}

// PartitionCounts counts all partitions in the cluster, including those of topics created by clients. Counts that
// change frequently can be up to 15s old. Increases in offline, underMinISR and damaged are reported immediately.
type PartitionCounts struct {
	// total is the number of partitions.
	// +required
	Total int32 `json:"total"`

	// underReplicated is the number of partitions with an out-of-sync replica, ignoring replicas that a reassignment is
	// adding.
	// +required
	UnderReplicated int32 `json:"underReplicated"`

	// underMinISR is the number of partitions whose ISR is smaller than the effective minInSyncReplicas.
	// +required
	UnderMinISR int32 `json:"underMinISR"`

	// offline is the number of partitions without a leader.
	// +required
	Offline int32 `json:"offline"`

	// damaged is the number of partitions with a corrupt replica.
	// +optional
	Damaged int32 `json:"damaged"`

	// reassigning is the number of partitions with a reassignment in progress.
	// +optional
	Reassigning int32 `json:"reassigning"`

	// unmanaged is the number of partitions that no Topic, Partition or Mirror manages, not counting internal topics
	// such as __consumer_offsets.
	// +required
	Unmanaged int32 `json:"unmanaged"`
}

// ReplicaSetStatus is the observed state of a cluster.
type ReplicaSetStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions has the types Ready, QuorumAvailable, ReplicasAvailable, PartitionsInSync, Progressing,
	// SnapshotInstalling, Balanced, Secured, CertificatesValid, Reconciling and Stalled. Tiered storage adds
	// BucketAvailable, BackupCurrent, RestorePointsValid and Restored, and a relayed topic adds Relaying.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// clusterId is the Kafka cluster ID. A ReplicaSet that adopts retained PVCs keeps their cluster ID.
	// +optional
	// +kubebuilder:validation:MaxLength=22
	ClusterID string `json:"clusterId,omitempty"`

	// clientAccess is the value of spec.clientAccess that the operator applies.
	// +optional
	ClientAccess ClientAccess `json:"clientAccess,omitempty"`

	// replicas is the number of broker pods.
	// +optional
	Replicas int32 `json:"replicas"`

	// selector is the label selector of the broker pods.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Selector string `json:"selector,omitempty"`

	// listeners lists the addresses that clients connect to.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	Listeners []ListenerStatus `json:"listeners,omitempty"`

	// tls describes mutual TLS among the nodes. It is absent if no node uses it.
	// +optional
	TLS *TLSStatus `json:"tls,omitempty"`

	// nodes has one entry for each node.
	// +optional
	// +listType=map
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=1024
	Nodes []NodeStatus `json:"nodes,omitempty"`

	// quorum is the observed state of the metadata quorum.
	// +optional
	Quorum *QuorumStatus `json:"quorum,omitempty"`

	// partitions counts the cluster's partitions by state. Counts that change frequently can be up to 15s old.
	// +optional
	Partitions *PartitionCounts `json:"partitions,omitempty"`

	// version is the one that all nodes have reported. It is unset while they differ, as during an upgrade.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	// format shows whether the last upgrade is finalized. It is unset while a node runs 0.4.0 or earlier.
	// +optional
	Format *FormatStatus `json:"format,omitempty"`

	// transactions shows whether the cluster serves transactions, and at which feature level.
	// +optional
	Transactions *TransactionsStatus `json:"transactions,omitempty"`

	// queues shows whether the cluster serves share groups.
	// +optional
	Queues *QueuesStatus `json:"queues,omitempty"`

	// aclHostRanges is true if ACLs whose host is a CIDR range are in force. See spec.authorization.hostRanges.
	// +optional
	ACLHostRanges bool `json:"aclHostRanges,omitempty"`

	// bucket is the bucket that the cluster owns. It is set once a broker has verified it, and its location then never
	// changes.
	// +optional
	Bucket *Bucket `json:"bucket,omitempty"`

	// backup describes what a restore would recover. It is unset until the first backup is complete.
	// +optional
	Backup *BackupStatus `json:"backup,omitempty"`

	// restorePoints describes the earlier states that the backup keeps. It is unset without any.
	// +optional
	RestorePoints *RestorePointsStatus `json:"restorePoints,omitempty"`

	// restore describes the restore that the cluster started with.
	// +optional
	Restore *RestoreStatus `json:"restore,omitempty"`

	// config lists the broker configs that the operator manages, and those that have no effect.
	// +optional
	Config *ConfigStatus `json:"config,omitempty"`

	// progress summarizes the Progressing condition for kubectl get, such as "Updating 2/6". Do not parse it.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Progress string `json:"progress,omitempty"`

	// disruptions lists the nodes that are being restarted or removed. An entry stays until its node has rejoined the
	// quorum and its ISRs, or is gone.
	// +optional
	// +listType=map
	// +listMapKey=nodeId
	// +kubebuilder:validation:MaxItems=1024
	Disruptions []Disruption `json:"disruptions,omitempty"`

	// guarded records the settings that stay in force if the spec omits them.
	// +optional
	Guarded *GuardedStatus `json:"guarded,omitempty"`

	// tenants identifies present and past tenants. The PVCs have a copy.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=512
	Tenants []TenantStatus `json:"tenants,omitempty"`

	// volumes describes the bound volumes, which limit how the storage settings can change.
	// +optional
	Volumes *VolumesStatus `json:"volumes,omitempty"`

	// rollout is the progress of the rolling update. It is unset if there is none.
	// +optional
	Rollout *RolloutStatus `json:"rollout,omitempty"`

	// rebalance records the rebalance in progress and the last completed one.
	// +optional
	Rebalance *RebalanceStatus `json:"rebalance,omitempty"`

	// asOf is the metadata log position that this status reflects. It advances only when the status changes.
	// +optional
	AsOf *MetadataPosition `json:"asOf,omitempty"`
}

// AppliedListeners returns the listeners that are in force, including those whose change or removal waits for restarts.
// It omits one that changed under release 0.3.0 or earlier, which kept no record.
func (s *ReplicaSetStatus) AppliedListeners() (all []Listener) {
	for _, l := range s.Listeners {
		var applied Listener
		if json.Unmarshal([]byte(l.Applied), &applied) == nil {
			all = append(all, applied)
		}
	}
	return all
}

// ReplicaSet is a Kafka-compatible cluster of brokers and a KRaft metadata quorum. It is unrelated to the apps/v1
// ReplicaSet.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=hwreplicasets,singular=hwreplicaset,shortName=hwrs,categories=highwater
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.replicas,selectorpath=.status.selector
// +kubebuilder:printcolumn:name="Nodes",type=integer,JSONPath=`.status.replicas`
// +kubebuilder:printcolumn:name="Voters",type=integer,JSONPath=`.spec.quorum.voters`
// +kubebuilder:printcolumn:name="Quorum-Leader",type=integer,JSONPath=`.status.quorum.leaderId`
// +kubebuilder:printcolumn:name="Partitions",type=integer,JSONPath=`.status.partitions.total`
// +kubebuilder:printcolumn:name="Under-Replicated",type=integer,JSONPath=`.status.partitions.underReplicated`
// +kubebuilder:printcolumn:name="Under-Min-ISR",type=integer,JSONPath=`.status.partitions.underMinISR`
// +kubebuilder:printcolumn:name="Quorum",type=string,JSONPath=`.status.conditions[?(@.type=="QuorumAvailable")].status`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Progress",type=string,JSONPath=`.status.progress`
// +kubebuilder:printcolumn:name="Version",type=string,priority=1,JSONPath=`.status.version`
// +kubebuilder:printcolumn:name="Bootstrap",type=string,priority=1,JSONPath=`.status.listeners[0].bootstrap`
// +kubebuilder:printcolumn:name="Recovery-Point",type=date,priority=1,JSONPath=`.status.backup.recoveryPoint`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 50 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",message="metadata.name is part of pod and Service names: use at most 50 lowercase letters, digits and dashes, starting with a letter and not ending with a dash"
// +kubebuilder:validation:XValidation:rule="self.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' || oldSelf.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' || !isQuantity(string(self.spec.storage.size)) || !isQuantity(string(oldSelf.spec.storage.size)) || !quantity(string(self.spec.storage.size)).isLessThan(quantity(string(oldSelf.spec.storage.size))) || (oldSelf.?status.volumes.hasValue() && (!has(oldSelf.status.volumes.brokerSize) || !quantity(string(self.spec.storage.size)).isLessThan(quantity(oldSelf.status.volumes.brokerSize))))",fieldPath=".spec.storage.size",message="storage.size cannot be decreased below the smallest volume, because Kubernetes cannot shrink one: use at least status.volumes.brokerSize, or set storage.updatePolicy to Replace"
// +kubebuilder:validation:XValidation:rule="self.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' || oldSelf.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' || (has(self.spec.quorum.storage) && !isQuantity(string(self.spec.quorum.storage.size))) || (has(oldSelf.spec.quorum.storage) && !isQuantity(string(oldSelf.spec.quorum.storage.size))) || !(has(self.spec.quorum.storage) ? quantity(string(self.spec.quorum.storage.size)) : quantity('1Gi')).isLessThan((has(oldSelf.spec.quorum.storage) ? quantity(string(oldSelf.spec.quorum.storage.size)) : quantity('1Gi'))) || (oldSelf.?status.volumes.hasValue() && (!has(oldSelf.status.volumes.voterSize) || !(has(self.spec.quorum.storage) ? quantity(string(self.spec.quorum.storage.size)) : quantity('1Gi')).isLessThan(quantity(oldSelf.status.volumes.voterSize))))",fieldPath=".spec.quorum.storage.size",message="quorum.storage.size cannot be decreased below the smallest volume, because Kubernetes cannot shrink one: use at least status.volumes.voterSize (the default is 1Gi), or set storage.updatePolicy to Replace"
// +kubebuilder:validation:XValidation:rule="self.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' || oldSelf.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' || (has(self.spec.storage.storageClassName) == has(oldSelf.spec.storage.storageClassName) && (!has(self.spec.storage.storageClassName) || self.spec.storage.storageClassName == oldSelf.spec.storage.storageClassName)) || (oldSelf.?status.volumes.hasValue() && !has(oldSelf.status.volumes.brokerSize))",fieldPath=".spec.storage.storageClassName",message="storage.storageClassName cannot change in place once a broker has a volume: restore it, or set storage.updatePolicy to Replace to have the operator replace the volumes"
// +kubebuilder:validation:XValidation:rule="self.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' || oldSelf.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' || self.spec.quorum.?storage.storageClassName == oldSelf.spec.quorum.?storage.storageClassName || (oldSelf.?status.volumes.hasValue() && !has(oldSelf.status.volumes.voterSize))",fieldPath=".spec.quorum.storage.storageClassName",message="quorum.storage.storageClassName cannot change in place once a voter has a volume: restore it, or set storage.updatePolicy to Replace to have the operator replace the volumes"
// +kubebuilder:validation:XValidation:rule="!oldSelf.?status.bucket.hasValue() || (has(self.spec.tieredStorage) ? (self.spec.tieredStorage.provider == oldSelf.status.bucket.provider && self.spec.tieredStorage.bucket == oldSelf.status.bucket.bucket && self.spec.tieredStorage.prefix == oldSelf.status.bucket.prefix && (!has(self.spec.tieredStorage.account) || (has(oldSelf.status.bucket.account) && self.spec.tieredStorage.account == oldSelf.status.bucket.account))) || (has(oldSelf.spec.tieredStorage) && self.spec.tieredStorage.provider == oldSelf.spec.tieredStorage.provider && self.spec.tieredStorage.bucket == oldSelf.spec.tieredStorage.bucket && self.spec.tieredStorage.prefix == oldSelf.spec.tieredStorage.prefix && (!has(self.spec.tieredStorage.account) || (has(oldSelf.spec.tieredStorage.account) && self.spec.tieredStorage.account == oldSelf.spec.tieredStorage.account))) : !has(oldSelf.spec.tieredStorage))",fieldPath=".spec.tieredStorage",message="tieredStorage cannot be removed, and its provider, account, bucket and prefix cannot change, because the cluster may have records only there: use the values in status.bucket, or restore into a new ReplicaSet"
// +kubebuilder:validation:XValidation:rule="!self.spec.?tieredStorage.restore.hasValue() || oldSelf.spec.?tieredStorage.restore.hasValue() || oldSelf.?status.restore.hasValue()",fieldPath=".spec.tieredStorage.restore",message="tieredStorage.restore can be set only when the ReplicaSet is created: restore into a new ReplicaSet"
// +kubebuilder:validation:XValidation:rule="!oldSelf.?status.restore.backupTime.hasValue() || !self.spec.?tieredStorage.restore.hasValue() || !oldSelf.spec.?tieredStorage.restore.hasValue() || (has(self.spec.tieredStorage.restore.at) ? (has(oldSelf.spec.tieredStorage.restore.at) && self.spec.tieredStorage.restore.at == oldSelf.spec.tieredStorage.restore.at) || (has(oldSelf.status.restore.restorePoint) && self.spec.tieredStorage.restore.at == oldSelf.status.restore.restorePoint) : !has(oldSelf.spec.tieredStorage.restore.at) || !has(oldSelf.status.restore.restorePoint))",fieldPath=".spec.tieredStorage.restore.at",message="restore.at is immutable once the metadata is imported: restore another time into a new ReplicaSet"
type ReplicaSet struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the cluster.
	// +required
	Spec ReplicaSetSpec `json:"spec"`

	// status is the observed state of the cluster.
	// +optional
	// +kubebuilder:default={observedGeneration: 0}
	Status ReplicaSetStatus `json:"status,omitempty"`
}

// ReplicaSetList is a list of ReplicaSets.
//
// +kubebuilder:object:root=true
type ReplicaSetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ReplicaSet `json:"items"`
}
