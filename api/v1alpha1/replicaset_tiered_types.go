package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// BucketProvider is a kind of object store.
// +kubebuilder:validation:Enum=S3;GCS;Azure;Directory
// +kubebuilder:validation:MaxLength=16
type BucketProvider string

const (
	// ProviderS3 is Amazon S3 or a compatible store.
	ProviderS3 BucketProvider = "S3"
	// ProviderGCS is Google Cloud Storage.
	ProviderGCS BucketProvider = "GCS"
	// ProviderAzure is Azure Blob Storage.
	ProviderAzure BucketProvider = "Azure"
	// ProviderDirectory is a PVC that all nodes mount.
	ProviderDirectory BucketProvider = "Directory"
)

// BucketName is the name of a bucket, an Azure container or a PVC.
// +kubebuilder:validation:MaxLength=253
// +kubebuilder:validation:Pattern=`^[a-zA-Z0-9][a-zA-Z0-9._-]*$`
type BucketName string

// BucketPrefix is a path in a bucket, without a leading or trailing slash.
// +kubebuilder:validation:MaxLength=256
// +kubebuilder:validation:Pattern=`^[a-zA-Z0-9_][a-zA-Z0-9._=-]*(/[a-zA-Z0-9_][a-zA-Z0-9._=-]*)*$`
type BucketPrefix string

// BucketEndpoint is an http or https URL without credentials or a query. An empty one selects the provider's own.
// +kubebuilder:validation:MaxLength=512
// +kubebuilder:validation:Pattern=`^(https?://[^\s@?#/$][^\s@?#$]*)?$`
type BucketEndpoint string

// BucketRegion is a region of an S3 store.
// +kubebuilder:validation:MaxLength=64
// +kubebuilder:validation:Pattern=`^[a-zA-Z0-9._-]+$`
type BucketRegion string

// StorageAccount is the name of an Azure storage account.
// +kubebuilder:validation:MaxLength=24
// +kubebuilder:validation:Pattern=`^[a-z0-9]{3,24}$`
type StorageAccount string

// Bucket specifies where the objects of one cluster are, and how to reach them. provider, account, bucket and prefix are
// its location.
type Bucket struct {
	// provider is S3 for Amazon S3 and compatible stores, GCS, Azure, or Directory for a ReadWriteMany PVC that all nodes
	// mount, as in highwater dev. The store must support conditional writes.
	// +required
	Provider BucketProvider `json:"provider"`

	// bucket is the name of the bucket, of the container on Azure, or of the PVC. It must exist.
	// +required
	Bucket BucketName `json:"bucket"`

	// prefix is the path in the bucket, such as kafka/prod. It belongs to the first cluster that uses it, and must not be
	// within the prefix of another.
	// +required
	Prefix BucketPrefix `json:"prefix"`

	// account is the storage account. Azure requires it.
	// +optional
	Account StorageAccount `json:"account,omitempty"`

	// endpoint is the URL of the store. Defaults to the provider's own. A new value must lead to the same objects.
	// +optional
	Endpoint BucketEndpoint `json:"endpoint,omitempty"`

	// region is the region of an S3 bucket.
	// +optional
	Region BucketRegion `json:"region,omitempty"`

	// pathStyle puts the name of an S3 bucket in the path instead of the host name, as most compatible stores require.
	// +optional
	PathStyle bool `json:"pathStyle,omitempty"`

	// credentialsSecretRef references a Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally
	// AWS_SESSION_TOKEN for S3, GOOGLE_CREDENTIALS_JSON for GCS, or AZURE_STORAGE_KEY for Azure. It can also have ca.crt
	// for the endpoint. Without it, the nodes use the workload identity that pods.serviceAccountName and pods.labels
	// give them.
	// +optional
	CredentialsSecretRef *SecretReference `json:"credentialsSecretRef,omitempty"`
}

// TieredStorageSpec gives a cluster a bucket.
//
// +kubebuilder:validation:XValidation:rule="has(self.account) == (self.provider == 'Azure')",message="account is required for the provider Azure, and applies to no other"
// +kubebuilder:validation:XValidation:rule="self.provider == 'S3' || !(has(self.region) || has(self.pathStyle))",message="region and pathStyle apply only to the provider S3"
// +kubebuilder:validation:XValidation:rule="self.provider != 'S3' || !(self.bucket.endsWith('--x-s3') || self.bucket.endsWith('--xa-s3')) || (oldSelf.hasValue() && oldSelf.value().bucket == self.bucket)",optionalOldSelf=true,fieldPath=".bucket",message="S3 Express directory buckets do not list keys in order: use a general purpose bucket"
// +kubebuilder:validation:XValidation:rule="self.provider != 'Directory' || !(has(self.endpoint) || has(self.credentialsSecretRef))",message="the provider Directory has no endpoint and no credentialsSecretRef: set bucket to the name of a PVC"
// +kubebuilder:validation:XValidation:rule="!has(self.restore) || self.restore.from.?provider.orValue(self.provider) == self.provider || (has(self.restore.from.bucket) && (self.restore.from.provider != 'Azure' || has(self.restore.from.account)))",fieldPath=".restore.from",message="a source with another provider needs its own bucket, and on Azure its account"
// +kubebuilder:validation:XValidation:rule="!has(self.restore) || [self.restore.from.?provider.orValue(self.provider)].all(p, (p == 'Azure' || !has(self.restore.from.account)) && (p == 'S3' || !(has(self.restore.from.region) || has(self.restore.from.pathStyle))) && (p != 'Directory' || !(has(self.restore.from.endpoint) || has(self.restore.from.credentialsSecretRef))))",fieldPath=".restore.from",message="account applies only to Azure, region and pathStyle only to S3, and endpoint and credentialsSecretRef not to Directory"
// +kubebuilder:validation:XValidation:rule="!has(self.restore) || (has(self.restore.from.provider) && self.restore.from.provider != self.provider) || (has(self.restore.from.bucket) && self.restore.from.bucket != self.bucket) || (has(self.restore.from.account) && (!has(self.account) || self.restore.from.account != self.account)) || (has(self.restore.from.endpoint) && (has(self.endpoint) ? self.restore.from.endpoint != self.endpoint : size(self.restore.from.endpoint) > 0)) || (has(self.restore.from.prefix) && !(self.prefix + '/').startsWith(self.restore.from.prefix + '/') && !self.restore.from.prefix.startsWith(self.prefix + '/'))",fieldPath=".restore.from",message="a restore never writes to its source: give this cluster a new prefix that neither contains the source's nor is within it"
type TieredStorageSpec struct {
	Bucket `json:",inline"`

	// backup also uploads the metadata, the group offsets and the topics that are not tiered, so that a new ReplicaSet can
	// restore the cluster from the bucket alone. Set it to {} for the defaults. After it is disabled, the last metadata
	// and untiered records stay in the bucket, even if the cluster deletes them, unless their topic is deleted or has
	// remote.log.delete.on.disable. That backup does not stay restorable.
	// +optional
	Backup *BackupSpec `json:"backup,omitempty"`

	// deletionDelay is how long the objects of a deleted topic stay in the bucket. Defaults to 1h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 3650 * 86400",message="tieredStorage.deletionDelay must be between 1s and 3650d: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d)"
	DeletionDelay *Duration `json:"deletionDelay,omitempty"`

	// restore makes a new cluster start with the topics, configs, ACLs, credentials, quotas and group offsets in another
	// cluster's backup. It can be set only when the ReplicaSet is created. Removing it cancels a restore that has not
	// imported the metadata; any other continues. The replicas are placed afresh, with at most as many as there are
	// brokers. A topic gets no new partitions until each of its replicated ones has 2 in-sync replicas. A source PVC
	// stays mounted until the nodes' next restart.
	// +optional
	Restore *RestoreSpec `json:"restore,omitempty"`
}

// BackupSpec configures the backup of a cluster.
type BackupSpec struct {
	// enabled is false to stop the backup. Defaults to true. Removing backup leaves it running.
	// +optional
	Enabled *bool `json:"enabled,omitempty"`

	// interval is how often new records and the metadata are uploaded. Each partition with new records costs a few
	// requests per interval. Defaults to 5m.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 86400",message="tieredStorage.backup.interval must be between 1s and 1d: write a duration like 30s, 5m or 1h"
	Interval *Duration `json:"interval,omitempty"`

	// keep is how long the restore point that follows every interval is kept. Defaults to 7d; None creates no restore
	// points, so that every deletion reaches the backup. They are thinned to 1 per hour after an hour, 2 per day after a
	// day, and 1 per day after 14 days. Lowering keep does not shorten the life of those that exist.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self == 'None' || self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1m') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 365 * 86400",message="tieredStorage.backup.keep must be between 1m and 365d: write a duration like 12h or 7d, or None"
	Keep *Duration `json:"keep,omitempty"`

	// requestedAt requests a restore point that has every record acknowledged so far, and that is not thinned: set it to
	// the current time. Each new value creates one. It restarts no node, and has no effect with keep: None.
	// +optional
	RequestedAt *metav1.Time `json:"requestedAt,omitempty"`

	// erase removes topics from restore points, and ends the grace period of deleted ones, for good. It changes neither
	// existing topics nor their current backup, and restarts no node.
	// +optional
	// +listType=map
	// +listMapKey=topic
	// +kubebuilder:validation:MaxItems=32
	Erase *[]Erasure `json:"erase,omitempty"`
}

// Erasure removes a topic from restore points.
type Erasure struct {
	// topic is the name of a Kafka topic that is not internal.
	// +required
	// +kubebuilder:validation:MaxLength=249
	// +kubebuilder:validation:Pattern=`^(_|_?[a-zA-Z0-9.-][a-zA-Z0-9._-]*)$`
	Topic string `json:"topic"`

	// before selects the restore points that were begun up to this time, so an entry that is left behind erases no later one.
	// +required
	Before metav1.Time `json:"before"`
}

// RestorePointsStatus describes the restore points in the bucket.
type RestorePointsStatus struct {
	// count is their number. Like newest, it is updated at most every 30s.
	// +required
	Count int32 `json:"count"`

	// oldest is the earliest time that a restore can name.
	// +required
	Oldest metav1.Time `json:"oldest"`

	// newest is the time of the latest one.
	// +required
	Newest metav1.Time `json:"newest"`

	// damaged is the number of those in which the last check has found missing or corrupt objects.
	// +optional
	Damaged int32 `json:"damaged,omitempty"`

	// requested is the time of the one that backup.requestedAt has requested. It is unset until that exists.
	// +optional
	Requested *metav1.Time `json:"requested,omitempty"`

	// requestedAt is the value of backup.requestedAt that requested belongs to.
	// +optional
	RequestedAt *metav1.Time `json:"requestedAt,omitempty"`

	// erased lists the topics in backup.erase that the selected restore points no longer offer.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=249
	Erased []string `json:"erased,omitempty"`
}

// RestoreSpec selects the backup that a new cluster starts with.
type RestoreSpec struct {
	// from is the bucket and prefix of the source, which the nodes only read. Its location can be corrected until the
	// metadata is imported.
	// +required
	From RestoreSource `json:"from"`

	// at selects the source's last restore point at or before a time, such as 2026-01-31T12:00:00Z. Defaults to its
	// current backup. It is immutable once the metadata is imported.
	// +optional
	At *metav1.Time `json:"at,omitempty"`
}

// RestoreSource is a Bucket whose fields default to those of tieredStorage. With another provider, only prefix does.
type RestoreSource struct {
	// provider of the source. Defaults to that of tieredStorage. With another provider, only prefix has a default.
	// +optional
	Provider BucketProvider `json:"provider,omitempty"`

	// bucket of the source. Defaults to that of tieredStorage.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!(self.endsWith('--x-s3') || self.endsWith('--xa-s3')) || (oldSelf.hasValue() && oldSelf.value() == self)",optionalOldSelf=true,message="S3 Express directory buckets do not list keys in order: use a general purpose bucket"
	Bucket BucketName `json:"bucket,omitempty"`

	// prefix of the source. Defaults to that of tieredStorage.
	// +optional
	Prefix BucketPrefix `json:"prefix,omitempty"`

	// account of the source on Azure. Defaults to that of tieredStorage.
	// +optional
	Account StorageAccount `json:"account,omitempty"`

	// endpoint of the source. Defaults to that of tieredStorage; an empty one selects the provider's own.
	// +optional
	Endpoint *BucketEndpoint `json:"endpoint,omitempty"`

	// region of the source on S3. Defaults to that of tieredStorage.
	// +optional
	Region BucketRegion `json:"region,omitempty"`

	// pathStyle of the source on S3. Defaults to that of tieredStorage.
	// +optional
	PathStyle *bool `json:"pathStyle,omitempty"`

	// credentialsSecretRef references credentials that can read the source. Defaults to that of tieredStorage.
	// +optional
	CredentialsSecretRef *SecretReference `json:"credentialsSecretRef,omitempty"`
}

// BackupStatus describes what a restore would recover.
type BackupStatus struct {
	// recoveryPoint is a time up to which the bucket has the metadata, the group offsets and all acknowledged records, by
	// the brokers' clocks. It never decreases, and is updated at most every 30s.
	// It does not cover a tenant's topic while it has remote.log.copy.disable, and until its uploads have caught up afterwards.
	// Nor does it cover a topic while that is being restored by itself.
	// +required
	RecoveryPoint metav1.Time `json:"recoveryPoint"`
}

// RestoreStatus describes the restore that a cluster started with.
type RestoreStatus struct {
	// from is the source. The nodes get it until the restore is complete, even if it is removed from the spec.
	// +required
	From Bucket `json:"from"`

	// backupTime is when the source uploaded the metadata that this cluster has imported. It is unset until the import.
	// +optional
	BackupTime *metav1.Time `json:"backupTime,omitempty"`

	// restorePoint is the time of the restore point that restore.at has selected.
	// +optional
	RestorePoint *metav1.Time `json:"restorePoint,omitempty"`

	// recoveryPoint is a time up to which the backup has all acknowledged records. Partitions can have later ones. It is
	// unset for a backup of release 0.3.0.
	// +optional
	RecoveryPoint *metav1.Time `json:"recoveryPoint,omitempty"`

	// completedAt is when the operator observed that the cluster no longer needs the source.
	// +optional
	CompletedAt *metav1.Time `json:"completedAt,omitempty"`

	// missing names what the restore has skipped because the source's objects were missing or corrupt, such as
	// "orders-0 offsets 100-199". It has up to 100 entries; the brokers' logs name all.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MaxLength=512
	Missing *[]string `json:"missing,omitempty"`
}

// GetMissing returns the entries of Missing, which is a pointer so that RestoreStatus stays comparable. s may be nil.
func (s *RestoreStatus) GetMissing() []string {
	if s == nil || s.Missing == nil {
		return nil
	}
	return *s.Missing
}
