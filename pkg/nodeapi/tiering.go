package nodeapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// TieringPath is the route that returns a TieringReport. A node without tiered storage responds with 404.
const TieringPath = "/tiering"

// Tiering is the JSON value of the node's flag --tiered-storage. It is a flag so that a release without tiered storage, which
// would take the local part of a log for all of it, does not start.
type Tiering struct {
	Bucket Bucket `json:"bucket"`
	// BackupIntervalMillis is how often all topics and the metadata are uploaded. 0 uploads only tiered topics.
	BackupIntervalMillis int64 `json:"backupIntervalMillis,omitempty"`
	// BackupKeepMillis is how long restore points are kept. 0 creates none.
	BackupKeepMillis int64 `json:"backupKeepMillis,omitempty"`
	// DeletionDelayMillis is how long the objects of a deleted topic are kept. 0 is 1 hour.
	DeletionDelayMillis int64    `json:"deletionDelayMillis,omitempty"`
	Restore             *Restore `json:"restore,omitempty"`
}

// Restore makes a new cluster start with the backup of another.
type Restore struct {
	// From is only read.
	From Bucket `json:"from"`
	// AtMs, in ms since 1970, selects the last restore point at or before it. 0 selects the current backup.
	AtMs int64 `json:"atMs,omitempty"`
	// Brokers is how many must be unfenced before the replicas are placed.
	Brokers int `json:"brokers"`
}

// The values of Bucket.Provider.
const (
	ProviderS3        = "S3"
	ProviderGCS       = "GCS"
	ProviderAzure     = "Azure"
	ProviderDirectory = "Directory"
)

// Bucket locates the objects of one cluster.
type Bucket struct {
	Provider string `json:"provider"`
	// Bucket is the container on Azure, and the path of a directory.
	Bucket   string `json:"bucket"`
	Prefix   string `json:"prefix,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`
	Region   string `json:"region,omitempty"`
	// Account is Azure's storage account.
	Account   string `json:"account,omitempty"`
	PathStyle bool   `json:"pathStyle,omitempty"`
	// CredentialsDir is a mounted Secret. Without one, the node uses its workload identity.
	CredentialsDir string `json:"credentialsDir,omitempty"`
}

// ParseTiering validates the value of the flag.
func ParseTiering(value string) (t Tiering, err error) {
	decoder := json.NewDecoder(strings.NewReader(value))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&t); err != nil {
		return Tiering{}, err
	}
	switch {
	case t.BackupIntervalMillis != 0 && t.BackupIntervalMillis < time.Second.Milliseconds():
		return Tiering{}, errors.New("backupIntervalMillis must be at least 1000, or 0 for no backup")
	case t.BackupKeepMillis < 0 || t.BackupKeepMillis > 0 && t.BackupIntervalMillis == 0:
		return Tiering{}, errors.New("backupKeepMillis must not be negative, and needs backupIntervalMillis")
	case t.DeletionDelayMillis < 0:
		return Tiering{}, errors.New("deletionDelayMillis must not be negative")
	case t.Restore == nil:
		return t, t.Bucket.validate()
	case t.Restore.Brokers < 1:
		return Tiering{}, errors.New("restore.brokers must be at least 1")
	}
	return t, errors.Join(t.Bucket.validate(), t.Restore.From.validate())
}

// WithDefaultKeep returns the value of the flag with keep for a backup that specifies none. It leaves an invalid value
// as it is. The operator of 0.5.0 passes its default in this way.
func WithDefaultKeep(value string, keep time.Duration) string {
	t, err := ParseTiering(value)
	if err != nil || keep == 0 || t.BackupIntervalMillis == 0 || t.BackupKeepMillis != 0 {
		return value
	}
	t.BackupKeepMillis = keep.Milliseconds()
	encoded, _ := json.Marshal(t) // Its fields always encode.
	return string(encoded)
}

func (b Bucket) validate() error {
	if providers := []string{ProviderS3, ProviderGCS, ProviderAzure, ProviderDirectory}; !slices.Contains(providers, b.Provider) || b.Bucket == "" {
		return fmt.Errorf("a bucket needs a name and one of the providers %s", strings.Join(providers, ", "))
	}
	return nil
}

// Reasons of a TieringProblem.
const (
	// StoreUnreachable covers timeouts, server errors and a bucket that does not exist.
	StoreUnreachable = "StoreUnreachable"
	AccessDenied     = "AccessDenied"
	// ForeignBucket means that the prefix belongs to another cluster.
	ForeignBucket = "ForeignBucket"
	// BucketAhead means that the bucket has metadata or records that are newer than the cluster's volumes.
	BucketAhead = "BucketAhead"
	// ConditionalWritesIgnored means that the store overwrites an object despite create-if-absent.
	ConditionalWritesIgnored = "ConditionalWritesIgnored"
	// ManifestInvalid means that a partition's manifest is missing, is corrupt, or does not connect to the local log.
	ManifestInvalid = "ManifestInvalid"
	// CorruptRecords means that the leader cannot read the next records to upload.
	CorruptRecords = "CorruptRecords"
	// TransactionOpen means that the next records to upload are not below the last stable offset.
	TransactionOpen = "TransactionOpen"
	// Uncommitted means that they are not below the high watermark.
	Uncommitted = "Uncommitted"
	// CopyDisabled means that remote.log.copy.disable keeps a partition out of the backup.
	CopyDisabled = "CopyDisabled"
	// Backlog means that uploads succeed, but have not caught up.
	Backlog = "Backlog"
	// Recovering means that a leader serves no clients until it has taken over the records in the bucket, after an unclean
	// election or in a restore.
	Recovering = "Recovering"
	// BackupInvalid means that the source of a restore has no usable backup.
	BackupInvalid = "BackupInvalid"
	// ClusterNotEmpty means that a restore was requested for a cluster that has topics.
	ClusterNotEmpty = "ClusterNotEmpty"
	// WaitingForBrokers means that a restore has too few brokers to place the replicas.
	WaitingForBrokers = "WaitingForBrokers"
	// Pending means that the undo of a deletion waits for brokers or transactions.
	Pending = "Pending"
	// NotInBackup means that the source of a restore has no restore point for the time, or that this lacks the topic.
	NotInBackup = "NotInBackup"
	// TopicMismatch means that a new topic cannot be created as requested, or could not keep or protect the restored records.
	TopicMismatch = "TopicMismatch"
)

// TieringProblem is a finding of a node. Its message contains no credentials.
type TieringProblem struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Retrying is set for Recovering if the leader's last attempt has failed. Message then has the error.
	Retrying bool `json:"retrying,omitempty"`
}

// TieringReport is a node's view of the bucket. Times are by its wall clock, in ms since 1970, and 0 if unknown.
type TieringReport struct {
	// NowMs is when the report was complete.
	NowMs int64 `json:"nowMs,omitempty"`
	// Checked is set once a broker has checked the bucket, which it repeats every 30 s. Bucket is the result.
	Checked bool            `json:"checked,omitempty"`
	Bucket  *TieringProblem `json:"bucket,omitempty"`
	// DeletionsRejected is set if the store has denied a deletion in the last 2 hours.
	DeletionsRejected bool `json:"deletionsRejected,omitempty"`
	// RelayProblem is why the store keeps the broker from relaying the records of a relayed topic.
	RelayProblem string `json:"relayProblem,omitempty"`
	// MetadataBackupAtMs is the time of the last metadata that this node has uploaded, and MetadataBackup why it has failed since.
	MetadataBackupAtMs int64           `json:"metadataBackupAtMs,omitempty"`
	MetadataBackup     *TieringProblem `json:"metadataBackup,omitempty"`
	// CreatesPoints is set if the broker has a backup.keep, which may be the default.
	CreatesPoints bool `json:"createsPoints,omitempty"`
	// RestorePoints is nil unless this broker maintains them.
	RestorePoints *RestorePointReport `json:"restorePoints,omitempty"`
	// Restore is why the active controller has not restored the metadata yet.
	Restore *TieringProblem `json:"restore,omitempty"`
	// RestoreLosses names what the cluster's restore has skipped. The reader's own metadata may be older than the
	// progress in Partitions, but this list is not.
	RestoreLosses []string `json:"restoreLosses,omitempty"`
	// Partitions has those that the broker leads and uploads or restores.
	Partitions []TieredPartition `json:"partitions,omitempty"`
}

// TieredPartition is a leader's view of a partition.
type TieredPartition struct {
	TopicID     ident.UUID  `json:"topicId"`
	Index       int32       `json:"index"`
	LeaderEpoch ident.Epoch `json:"leaderEpoch"`
	// Tiered is false for a partition that is only backed up.
	Tiered bool `json:"tiered,omitempty"`
	// UploadedEnd is the offset below which the bucket has all records, or -1 if the leader has not read the manifest.
	UploadedEnd ident.Offset `json:"uploadedEnd"`
	RemoteBytes int64        `json:"remoteBytes,omitempty"`
	// PendingBytes have yet to be uploaded.
	PendingBytes int64 `json:"pendingBytes,omitempty"`
	// CompleteAtMs is a time up to which the bucket has all acknowledged records.
	CompleteAtMs int64 `json:"completeAtMs,omitempty"`
	// Restoring is set while the partition needs the source of a restore. A tiered one already serves clients while it copies.
	Restoring bool `json:"restoring,omitempty"`
	// Missing names the records that the bucket should have by now and lacks, as in "orders-0 offsets 100-199".
	Missing string `json:"missing,omitempty"`
	// DeletedByNewerState names the records that the volumes expected in the bucket, but that a discarded newer state
	// of the cluster had deleted.
	DeletedByNewerState string `json:"deletedByNewerState,omitempty"`
	// Behind is set if an upload is overdue, or the partition is Recovering.
	Behind *TieringProblem `json:"behind,omitempty"`
}

// MayNeedSource reports whether the partition may still read the source of a restore. A tiered partition's leader knows whether it
// must copy only once it has read the manifest.
func (p TieredPartition) MayNeedSource() bool { return p.Restoring || p.Tiered && p.UploadedEnd < 0 }

// JoinRanges lists the names of missing records, as far as they leave room for the rest of a condition's message.
func JoinRanges(names []string) string {
	room := 500
	for i, name := range names {
		if room -= len(name) + len(", "); room < 0 && i > 0 {
			return fmt.Sprintf("%s and %d more", strings.Join(names[:i], ", "), len(names)-i)
		}
	}
	return strings.Join(names, ", ")
}
