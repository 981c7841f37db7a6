package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// The routes with which a node reads its cluster's backup. A node without a bucket responds with 404, and one whose
// store fails with 502. A restore point that no longer exists yields 410.
const (
	// RestorePointsPath returns RestorePoints.
	RestorePointsPath = "/backup/points"
	// RestorePointPath returns the RestorePointContent for the parameter id. It verifies the point's metadata.
	RestorePointPath = "/backup/point"
	// RestorePointVerifyPath returns a PinVerification for the parameters topicId, index, pin and from.
	RestorePointVerifyPath = "/backup/verify"
	// BucketDeletionPath returns BucketDeletion.
	BucketDeletionPath = "/backup/deletion"
	// RestoredOffsetsPath returns the RestoredOffsets for the parameters topicId, which is that of a restored topic, and
	// index, which is a partition of its source's __consumer_offsets.
	RestoredOffsetsPath = "/backup/offsets"
)

// RestorePoint summarizes an earlier state of the backup. Times are in ms since 1970.
type RestorePoint struct {
	ID string `json:"id"`
	// AtMs is a whole second. The point has no change from after it.
	AtMs int64 `json:"atMs"`
	// BeganAtMs precedes every read of the cluster's state for it. An erasure selects points by this time. It is lowered if
	// it turns out to be in the future.
	BeganAtMs int64 `json:"beganAtMs"`
	// RecoveryPointMs is 0 if it is unknown. The point has all changes from before it.
	RecoveryPointMs int64 `json:"recoveryPointMs,omitempty"`
	// RequestedAtMs is the time in the spec that requested the point, or 0.
	RequestedAtMs int64 `json:"requestedAtMs,omitempty"`
	// BeforeLoss is set for the last point before a topic was deleted, lost uploaded records, or got less retention.
	BeforeLoss bool `json:"beforeLoss,omitempty"`
	// Topics and Bytes are those at its creation, without the internal topics. Points share most of their bytes.
	Topics int   `json:"topics"`
	Bytes  int64 `json:"bytes"`
	// Omitted names what the bucket lacked at its creation, and Damage what the latest check has found missing.
	Omitted string `json:"omitted,omitempty"`
	Damage  string `json:"damage,omitempty"`
}

// RestorePoints lists a backup.
type RestorePoints struct {
	// Points has the oldest first.
	Points []RestorePoint `json:"points,omitempty"`
	// BackupAtMs is the time of the current backup of the metadata, or 0 if there is none.
	BackupAtMs int64 `json:"backupAtMs,omitempty"`
}

// RestorePointContent lists the topics of a restore point, sorted by name.
type RestorePointContent struct {
	RestorePoint
	Content []RestorePointTopic `json:"content,omitempty"`
	// Invalid is set if the point's own objects are missing or corrupt. Content may then be empty.
	Invalid string `json:"invalid,omitempty"`
	// InvalidKey is the key of that object, relative to the cluster's prefix.
	InvalidKey string `json:"invalidKey,omitempty"`
}

// RestorePointTopic is a topic in a restore point.
type RestorePointTopic struct {
	Name string     `json:"name"`
	ID   ident.UUID `json:"id"`
	// Erased topics have no Partitions.
	Erased     bool                    `json:"erased,omitempty"`
	Partitions []RestorePointPartition `json:"partitions,omitempty"`
}

// RestorePointPartition is a partition in a restore point. Its position is its index.
type RestorePointPartition struct {
	// Pin names the copy of its manifest. It is empty if the point omits the partition.
	Pin   string       `json:"pin,omitempty"`
	Start ident.Offset `json:"start"`
	End   ident.Offset `json:"end"`
	Bytes int64        `json:"bytes"`
}

// PinVerification is the result of reading and checking a part of a partition in a restore point.
type PinVerification struct {
	// Next is the parameter from of the next request, unless Done is set. The first has 0.
	Next  ident.Offset `json:"next"`
	Done  bool         `json:"done,omitempty"`
	Bytes int64        `json:"bytes"`
	// Invalid describes each object that is missing or corrupt, with its offsets.
	Invalid []string `json:"invalid,omitempty"`
	// InvalidKeys has their keys, relative to the cluster's prefix.
	InvalidKeys []string `json:"invalidKeys,omitempty"`
}

// BucketDeletion describes what the store does with a deleted object.
type BucketDeletion struct {
	// KeptBy names the features of the store that keep it. It is empty if a deletion is permanent.
	KeptBy []string `json:"keptBy,omitempty"`
}

// RestorePointReport is the part of a TieringReport from the broker that maintains the restore points.
type RestorePointReport struct {
	// Sequence rises with every change. It is 0 until the broker has read a list of points.
	Sequence int64 `json:"sequence,omitempty"`
	Count    int   `json:"count,omitempty"`
	// Oldest and Newest are nil without points. Requested is the newest one that was requested.
	Oldest    *RestorePoint `json:"oldest,omitempty"`
	Newest    *RestorePoint `json:"newest,omitempty"`
	Requested *RestorePoint `json:"requested,omitempty"`
	// Damaged counts the points with Damage, and NewestDamaged is one of them.
	Damaged       int           `json:"damaged,omitempty"`
	NewestDamaged *RestorePoint `json:"newestDamaged,omitempty"`
	// Erased has the time of each recorded erasure whose topic the selected points no longer offer, by topic.
	Erased map[string]int64 `json:"erased,omitempty"`
	// Problem is why the last attempt to create or check restore points has failed.
	Problem *TieringProblem `json:"problem,omitempty"`
}

// RestoredOffsets has the committed offsets for a restored topic in one partition of its source's __consumer_offsets.
type RestoredOffsets struct {
	Offsets []RestoredOffset `json:"offsets,omitempty"`
	// Invalid is set, and Offsets is empty, if the backup's objects are missing or corrupt.
	Invalid string `json:"invalid,omitempty"`
}

// RestoredOffset is at most the end of the restored partition.
type RestoredOffset struct {
	Group     string       `json:"group"`
	Partition int32        `json:"partition"`
	Offset    ident.Offset `json:"offset"`
	Metadata  string       `json:"metadata,omitempty"`
	// Share is set for the start offset of a share group.
	Share bool `json:"share,omitempty"`
}
