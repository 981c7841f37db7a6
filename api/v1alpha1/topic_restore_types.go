package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// TopicRestore selects the records that a new topic starts with: those of a deleted topic whose replicas the brokers
// still keep, or else those in a backup.
type TopicRestore struct {
	// topic is the name or id of a deleted Kafka topic, or the name of one in the backup. Defaults to the name of the new
	// topic. A tenant can name only a topic that has its prefix, and had it at the deletion or the restore point.
	// +optional
	// +kubebuilder:validation:MaxLength=249
	// +kubebuilder:validation:Pattern=`^[a-zA-Z0-9._-]+$`
	Topic string `json:"topic,omitempty"`

	// at selects the last restore point at or before a time, such as 2026-01-31T12:00:00Z. Defaults to the last deleted
	// topic that the brokers keep, else to the last restore point that has the topic, else to the current backup.
	// +optional
	At *metav1.Time `json:"at,omitempty"`

	// from selects another cluster's backup, which the nodes read with the provider, endpoint and credentials of their own
	// bucket. A tenant cannot set it.
	// +optional
	From *TopicRestoreSource `json:"from,omitempty"`

	// groups also restores the consumer groups' offsets for the topic; for a tenant, those of the groups with its prefix.
	// A group gets them while it has no members, and keeps any that it has committed for the new topic. The offsets
	// for a deleted topic that the brokers keep return in any case.
	// +optional
	Groups bool `json:"groups,omitempty"`
}

// TopicRestoreSource locates another cluster's backup.
type TopicRestoreSource struct {
	// bucket defaults to that of the ReplicaSet. The provider Directory allows no other.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!(self.endsWith('--x-s3') || self.endsWith('--xa-s3')) || (oldSelf.hasValue() && oldSelf.value() == self)",optionalOldSelf=true,message="S3 Express directory buckets do not list keys in order: use a general purpose bucket"
	Bucket BucketName `json:"bucket,omitempty"`

	// prefix is that of the other cluster.
	// +required
	Prefix BucketPrefix `json:"prefix"`
}

// TopicRestoreStatus describes the restore that a topic started with.
type TopicRestoreStatus struct {
	// restorePoint is the time of the restore point, of the metadata in a backup without restore points, or of the
	// deletion that was undone.
	// +required
	RestorePoint metav1.Time `json:"restorePoint"`

	// recoveryPoint is a time up to which the backup has all acknowledged records. It is unset if that is unknown.
	// +optional
	RecoveryPoint *metav1.Time `json:"recoveryPoint,omitempty"`

	// completedAt is when the operator observed that the topic no longer needs the backup.
	// +optional
	CompletedAt *metav1.Time `json:"completedAt,omitempty"`

	// missing names the records that the completed restore lacks, such as "orders-0 offsets 100-199".
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=512
	Missing *[]string `json:"missing,omitempty"`
}

// GetMissing returns the entries of Missing, which is a pointer so that TopicRestoreStatus stays comparable. s may be nil.
func (s *TopicRestoreStatus) GetMissing() []string {
	if s == nil || s.Missing == nil {
		return nil
	}
	return *s.Missing
}
