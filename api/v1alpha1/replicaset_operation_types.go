package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Annotations with which an administrator authorizes a recovery on a ReplicaSet. Each value identifies what was lost,
// so an annotation that is left behind does not authorize a later recovery.
const (
	// AnnotationAcceptDataLoss lists, separated by commas, the directory IDs of lost broker volumes that may be replaced
	// although they held the only current copy of a partition.
	AnnotationAcceptDataLoss = "replication.highwater.dev/accept-data-loss"
	// AnnotationRecoverQuorum is the directory ID of a lost voter volume. If a majority of the voters' volumes is lost,
	// that voter starts a new quorum from the most recent metadata on the remaining nodes.
	AnnotationRecoverQuorum = "replication.highwater.dev/recover-quorum"
)

// UpdateType selects how many nodes a rolling update restarts together.
// +kubebuilder:validation:Enum=Node;Rack
type UpdateType string

const (
	// UpdateByNode restarts one node at a time.
	UpdateByNode UpdateType = "Node"
	// UpdateByRack restarts as many brokers of one rack together as min ISR and the quorum allow.
	UpdateByRack UpdateType = "Rack"
)

// UpdateStrategy configures rolling updates.
type UpdateStrategy struct {
	// type is Node to restart one node at a time, or Rack to restart as many brokers of one rack together as min ISR and
	// the quorum allow. Brokers without a rack restart one at a time. Defaults to Node.
	// +optional
	Type UpdateType `json:"type,omitempty"`

	// minReadySeconds is how long a pod must be ready before it receives leaderships and another pod may be restarted or
	// evicted. It must cover the time for which DNS caches keep a pod's previous address. Defaults to 30, or to 0 if the
	// operator runs with --hosts-file.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=3600
	MinReadySeconds *int32 `json:"minReadySeconds,omitempty"`

	// maintenance limits when the operator restarts a working pod or replaces a volume to apply a change of the spec.
	// Repairs, scaling, voter changes and restartedAt do not wait. Defaults to any time.
	// +optional
	Maintenance *MaintenanceSpec `json:"maintenance,omitempty"`
}

// MaintenanceSpec is a weekly schedule.
type MaintenanceSpec struct {
	// timeZone is the IANA name of the windows' time zone, such as Europe/Berlin. Defaults to UTC.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	TimeZone string `json:"timeZone,omitempty"`

	// windows lists the periods in which a restart may begin.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Windows []MaintenanceWindow `json:"windows"`
}

// MaintenanceWindow is a period of wall-clock time that recurs every week.
type MaintenanceWindow struct {
	// days lists the days on which the window opens. Defaults to every day.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=7
	Days []Weekday `json:"days,omitempty"`

	// start is when the window opens, such as "22:00".
	// +required
	Start TimeOfDay `json:"start"`

	// end is when the window closes, such as "04:00". Unless it is later than start, it is on the next day.
	// +required
	End TimeOfDay `json:"end"`
}

// Weekday is the English name of a day of the week.
// +kubebuilder:validation:Enum=Monday;Tuesday;Wednesday;Thursday;Friday;Saturday;Sunday
type Weekday string

// TimeOfDay is a time from 00:00 to 23:59.
// +kubebuilder:validation:MaxLength=16
// +kubebuilder:validation:XValidation:rule="self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')",message="must be a time of day as HH:MM, such as 02:00; midnight is 00:00"
type TimeOfDay string

// RebalanceSpec configures when the operator rebalances. It never moves a Partition that has an explicit assignment.
type RebalanceSpec struct {
	// afterScaleUp starts a rebalance whenever brokers have been added, and once when it is first enabled.
	// +optional
	AfterScaleUp bool `json:"afterScaleUp,omitempty"`

	// requestedAt requests a rebalance: set it to the current time, such as 2026-01-31T12:00:00Z. Each new value starts
	// one rebalance.
	// +optional
	RequestedAt *metav1.Time `json:"requestedAt,omitempty"`

	// automatic moves leaderships and replicas whenever a broker's load stays 9% above the mean, or its volume is 70%
	// full and 9% above the mean.
	// +optional
	Automatic *AutomaticRebalance `json:"automatic,omitempty"`
}

// DisruptionReason is why a node's pod is stopped.
// +kubebuilder:validation:Enum=Update;VolumeReplacement;ScaleDown;PodDeleted
type DisruptionReason string

const (
	// DisruptionUpdate is a step of a rolling update or restart.
	DisruptionUpdate DisruptionReason = "Update"
	// DisruptionVolumeReplacement releases a deleted PVC.
	DisruptionVolumeReplacement DisruptionReason = "VolumeReplacement"
	// DisruptionScaleDown removes a broker that has no replicas left.
	DisruptionScaleDown DisruptionReason = "ScaleDown"
	// DisruptionPodDeleted is an eviction or deletion that the operator did not initiate.
	DisruptionPodDeleted DisruptionReason = "PodDeleted"
)

// Disruption is a restart or removal in progress. The operator records it before it deletes the pod.
type Disruption struct {
	// nodeId is the ID of the node.
	// +required
	NodeID int32 `json:"nodeId"`

	// podUID identifies the pod that is stopped. It is empty if the pod was gone before the operator noticed.
	// +required
	// +kubebuilder:validation:MaxLength=64
	PodUID string `json:"podUID"`

	// reason is Update, VolumeReplacement, ScaleDown, or PodDeleted if the operator did not initiate the disruption.
	// +required
	Reason DisruptionReason `json:"reason"`

	// startedAt is when the disruption was recorded.
	// +required
	StartedAt metav1.Time `json:"startedAt"`
}

// RolloutStatus is the progress of a rolling update.
type RolloutStatus struct {
	// startedAt is when the operator first found an outdated pod.
	// +required
	StartedAt metav1.Time `json:"startedAt"`

	// updatedNodes is the number of nodes that run the current spec and have rejoined the cluster.
	// +required
	UpdatedNodes int32 `json:"updatedNodes"`

	// totalNodes is the number of nodes, including dedicated voters.
	// +required
	TotalNodes int32 `json:"totalNodes"`
}

// RebalanceStatus records which rebalances have been carried out.
// +structType=atomic
type RebalanceStatus struct {
	// startedAt is when the rebalance in progress started. It is unset if there is none.
	// +optional
	StartedAt *metav1.Time `json:"startedAt,omitempty"`

	// brokers is the number of brokers that the last completed rebalance covered.
	// +optional
	Brokers int32 `json:"brokers,omitempty"`

	// lastRequest is the value of spec.rebalance.requestedAt that was last carried out.
	// +optional
	LastRequest *metav1.Time `json:"lastRequest,omitempty"`

	// overload is a broker that was well above the others in the last complete measurement, preferably one that moves
	// can relieve.
	// +optional
	Overload *OverloadStatus `json:"overload,omitempty"`

	// trafficUnknown is why there is no current measurement. It is set only with spec.rebalance.automatic.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	TrafficUnknown string `json:"trafficUnknown,omitempty"`

	// relief is set while the rebalance moves partitions off busy brokers or full volumes.
	// +optional
	Relief *ReliefStatus `json:"relief,omitempty"`

	// budget is what automatic rebalances have copied.
	// +optional
	Budget *RebalanceBudgetStatus `json:"budget,omitempty"`
}
