package partition

import (
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Sources of Report.State, from the most to the least authoritative.
const (
	SourceMetadata = "Metadata"
	SourceReplicas = "Replicas"
	SourceStatus   = "Status"
)

// Report is the output of partition. Its JSON form is described in docs/cli.md.
type Report struct {
	Namespace  string    `json:"namespace"`
	ReplicaSet string    `json:"replicaSet"`
	ObservedAt time.Time `json:"observedAt"`
	// Object is the name of the Partition, and TopicObject that of the Topic that manages it. Both can be empty.
	Object      string `json:"object,omitempty"`
	TopicObject string `json:"topicObject,omitempty"`

	partitionstate.State
	Source   string                `json:"source"`
	Health   partitionstate.Health `json:"health"`
	Writes   Writes                `json:"writes"`
	Replicas []Replica             `json:"replicas"`
	// Problems is empty if the partition needs no attention.
	Problems []string `json:"problems,omitempty"`
	Remedies []string `json:"remedies,omitempty"`
	Notes    []string `json:"notes,omitempty"`
	// Timeline has the known changes, oldest first. It is complete from TimelineStart on, if that is set.
	Timeline      []Change  `json:"timeline,omitempty"`
	TimelineStart time.Time `json:"timelineStart,omitzero"`
}

// Writes explains what happens to a write with acks=all.
type Writes struct {
	// Accepted is false if the write is rejected or cannot complete.
	Accepted bool `json:"accepted"`
	// Error is the Kafka error that a producer receives.
	Error  string `json:"error,omitempty"`
	Detail string `json:"detail"`
}

// Replica is one broker's replica.
type Replica struct {
	Broker int32                   `json:"broker"`
	State  hwv1alpha1.ReplicaState `json:"state"`
	// View is the broker's own report. If it is nil, Error says why.
	View  *nodeapi.Replica `json:"view,omitempty"`
	Error string           `json:"error,omitempty"`
	// LagRecords is the distance to the leader's log end offset, and LagMillis the time since the follower last reached
	// it. They are unset if unknown.
	LagRecords *int64 `json:"lagRecords,omitempty"`
	LagMillis  *int64 `json:"lagMillis,omitempty"`
}

// Change is an entry of the timeline.
type Change struct {
	Time time.Time `json:"time"`
	// Offset is the position in the metadata log. It is unset for a change that comes from Kubernetes.
	Offset int64 `json:"offset,omitempty"`
	// Kinds is empty for a Kubernetes event.
	Kinds []Kind `json:"kinds,omitempty"`
	Text  string `json:"text"`
	// Leader, ISR and Replicas are the new values. Each is nil if it has not changed.
	Leader   *int32  `json:"leader,omitempty"`
	ISR      []int32 `json:"isr,omitzero"`
	Replicas []int32 `json:"replicas,omitzero"`
}

// Kind classifies a part of a Change.
type Kind string

// Values of Kind.
const (
	Creation     Kind = "Creation"
	Election     Kind = "Election"
	LeaderLoss   Kind = "LeaderLoss"
	Reassignment Kind = "Reassignment"
	ISRShrink    Kind = "ISRShrink"
	ISRExpansion Kind = "ISRExpansion"
	// ISRChange replaces both if the previous ISR is unknown.
	ISRChange       Kind = "ISRChange"
	Corruption      Kind = "Corruption"
	SnapshotInstall Kind = "SnapshotInstall"
)
