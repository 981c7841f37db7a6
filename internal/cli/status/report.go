package status

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
)

// Health is the verdict on a ReplicaSet.
type Health string

// Values of Health.
const (
	// Healthy means that nothing needs attention.
	Healthy Health = "Healthy"
	// Degraded means that all partitions accept writes, but Report.Problems is not empty.
	Degraded Health = "Degraded"
	// Unavailable means that the quorum has no leader, no broker is active, or some partition rejects writes.
	Unavailable Health = "Unavailable"
	// Unknown means that a tenant's report has found no fault, but is incomplete. Report.Problems has the cause.
	Unknown Health = "Unknown"
	// Hibernated means that the cluster is stopped on purpose.
	Hibernated Health = "Hibernated"
)

// Report is the output of status. Its JSON form is described in docs/cli.md.
type Report struct {
	Namespace  string    `json:"namespace"`
	Name       string    `json:"name"`
	ObservedAt time.Time `json:"observedAt"`
	Health     Health    `json:"health"`
	// Tenant is set if the report covers only a tenant. It then lacks the quorum, the pods and the ReplicaSet's status.
	Tenant *Tenant `json:"tenant,omitempty"`
	// Live is false if the committed metadata was unavailable, so that the report rests on the status of the objects.
	Live      bool                        `json:"live"`
	ClusterID string                      `json:"clusterId,omitempty"`
	Bootstrap string                      `json:"bootstrap,omitempty"`
	Listeners []hwv1alpha1.ListenerStatus `json:"listeners,omitempty"`
	Security  Security                    `json:"security"`
	// Transactions is from the ReplicaSet's status. It is nil if the operator has not reported it.
	Transactions *hwv1alpha1.TransactionsStatus `json:"transactions,omitempty"`
	// Versions is nil until a node has reported its version.
	Versions *Versions `json:"versions,omitempty"`
	// Format is from the ReplicaSet's status.
	Format *hwv1alpha1.FormatStatus `json:"format,omitempty"`
	// Problems are the reasons why the ReplicaSet is not Healthy, the most severe first.
	Problems []string `json:"problems,omitempty"`
	// Notes qualify the report and do not affect Health.
	Notes      []string    `json:"notes,omitempty"`
	Quorum     Quorum      `json:"quorum"`
	Operations []Operation `json:"operations,omitempty"`
	Nodes      []Node      `json:"nodes"`
	Counts     Counts      `json:"counts"`
	// Partitions has the partitions that are unhealthy or being reassigned, the most severe first.
	Partitions []Partition `json:"partitions,omitempty"`
	// Rejected has the Topics and Partitions whose spec is not accepted.
	Rejected []Rejection `json:"rejected,omitempty"`
	// Mirrors do not affect Health, because they depend on another cluster.
	Mirrors []Mirror `json:"mirrors,omitempty"`
	// TieredStorage is nil without a bucket.
	TieredStorage *TieredStorage `json:"tieredStorage,omitempty"`
}

// Tenant is the scope of a tenant's report. The fields after Namespace are unset if they are unknown.
type Tenant struct {
	Namespace string `json:"namespace"`
	// Principal is the one whose ACLs select the topics.
	Principal      string `json:"principal,omitempty"`
	Prefix         string `json:"prefix,omitempty"`
	UsedPartitions *int32 `json:"usedPartitions,omitempty"`
	MaxPartitions  *int32 `json:"maxPartitions,omitempty"`
}

// Versions describes what the nodes run.
type Versions struct {
	// Nodes counts the nodes by version.
	Nodes map[string]int `json:"nodes"`
	// Rollback is nil if it is unknown, or if no node has been upgraded yet.
	Rollback *Rollback `json:"rollback,omitempty"`
	Summary  string    `json:"summary"`
}

// Rollback is whether the stored formats let the nodes return to the previous release.
type Rollback struct {
	Possible bool   `json:"possible"`
	To       string `json:"to,omitempty"`
	// Until is when the operator finalizes the upgrade. It is unset if that is not scheduled.
	Until time.Time `json:"until,omitzero"`
}

// Quorum is the state of the metadata quorum.
type Quorum struct {
	// Leader is -1 if there is none, or none is known.
	Leader int32   `json:"leader"`
	Epoch  int32   `json:"epoch"`
	Voters []int32 `json:"voters"`
}

// Operation is work in progress, from a condition of the ReplicaSet.
type Operation struct {
	Reason  string    `json:"reason"`
	Message string    `json:"message,omitempty"`
	Since   time.Time `json:"since"`
	// Rollout is set during a rolling update.
	Rollout *hwv1alpha1.RolloutStatus `json:"rollout,omitempty"`
}

// Node is a broker, a voter or both.
type Node struct {
	ID   int32               `json:"id"`
	Role hwv1alpha1.NodeRole `json:"role"`
	// Version is the one that the node last reported to the operator.
	Version string `json:"version,omitempty"`
	// Broker is the registration state of a broker.
	Broker hwv1alpha1.NodeState `json:"broker,omitempty"`
	// Metadata is Leader, Current, Behind or Installing, or empty if unknown.
	Metadata string `json:"metadata,omitempty"`
	Pod      string `json:"pod"`
	// PodState is empty if the pods could not be listed.
	PodState string `json:"podState,omitempty"`
	// Restarts is nil if the pods could not be listed.
	Restarts *int32 `json:"restarts"`
	// LastExit is when the node's previous process ended, if its pod has been restarted.
	LastExit time.Time `json:"lastExit,omitzero"`
	Host     string    `json:"host,omitempty"`
	Rack     string    `json:"rack,omitempty"`
	// Zone and Image are those of the pod. Kubernetes labels pods with their zone from version 1.35 on.
	Zone  string `json:"zone,omitempty"`
	Image string `json:"image,omitempty"`
	// Leaders, Replicas and OutOfSync count the node's partitions. They are nil unless the state of all partitions is known.
	Leaders   *int  `json:"leaders"`
	Replicas  *int  `json:"replicas"`
	OutOfSync *int  `json:"outOfSync"`
	Disk      *Disk `json:"disk,omitempty"`
	// SnapshotInstall, MetadataLoad and LogRecovery have the progress that the operator last reported.
	SnapshotInstall *hwv1alpha1.SnapshotInstallStatus `json:"snapshotInstall,omitempty"`
	MetadataLoad    *hwv1alpha1.MetadataLoadStatus    `json:"metadataLoad,omitempty"`
	LogRecovery     *hwv1alpha1.LogRecoveryStatus     `json:"logRecovery,omitempty"`
	// Problem is empty if the node needs no attention.
	Problem string `json:"problem,omitempty"`
}

// Disk is the usage of a broker's volume.
type Disk struct {
	UsedBytes  int64 `json:"usedBytes"`
	TotalBytes int64 `json:"totalBytes"`
}

// Counts counts partitions as the ReplicaSet status does: one partition can be in several categories.
type Counts struct {
	hwv1alpha1.PartitionCounts
	// Topics counts Kafka topics. It is 0 unless Live.
	Topics int `json:"topics,omitempty"`
	// Partial means that neither the metadata nor the ReplicaSet's status has counts, so these cover only the objects.
	Partial bool `json:"partial,omitempty"`
}

// Partition is a partition that needs attention.
type Partition struct {
	partitionstate.State
	Health partitionstate.Health `json:"health"`
	// Object is the name of its Partition, if it has one.
	Object string `json:"object,omitempty"`
}

// Rejection is an object with Accepted=False.
type Rejection struct {
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// Mirror is what the operator last reported on a Mirror.
type Mirror struct {
	Name     string `json:"name"`
	CaughtUp bool   `json:"caughtUp"`
	// Reason and Message are those of the condition CaughtUp, or of Accepted if that explains why it is not caught up.
	Reason  string `json:"reason"`
	Message string `json:"message,omitempty"`
}

// TieredStorage is the state of the bucket. The conditions are the ReplicaSet's, and unset if it does not have them.
type TieredStorage struct {
	// Bucket is the location, such as S3:acme/kafka/prod.
	Bucket          string                    `json:"bucket"`
	BucketAvailable metav1.Condition          `json:"bucketAvailable,omitzero"`
	Backup          *hwv1alpha1.BackupStatus  `json:"backup,omitempty"`
	BackupCurrent   metav1.Condition          `json:"backupCurrent,omitzero"`
	Restore         *hwv1alpha1.RestoreStatus `json:"restore,omitempty"`
	Restored        metav1.Condition          `json:"restored,omitzero"`

	RestorePoints      *hwv1alpha1.RestorePointsStatus `json:"restorePoints,omitempty"`
	RestorePointsValid metav1.Condition                `json:"restorePointsValid,omitzero"`
	Relaying           metav1.Condition                `json:"relaying,omitzero"`
	// UploadsBehind is ordered by topic and index, with internal topics last.
	UploadsBehind []UploadProblem `json:"uploadsBehind,omitempty"`
}

// UploadProblem is why the uploads of a partition are behind.
type UploadProblem struct {
	partitionstate.Key
	Reason  string `json:"reason"`
	Message string `json:"message"`
}
