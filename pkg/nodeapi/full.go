package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// FullChanged reports that Page.Full has changed. Only the newest is kept.
const FullChanged = "FullChanged"

// MaxFullPartitions is the most entries of Page.Full.
const MaxFullPartitions = 1000

// FullPartition is a partition that this node leads, and that rejects writes at its tenant's size limit.
type FullPartition struct {
	TopicID    ident.UUID `json:"topicId"`
	Index      int32      `json:"index"`
	LimitBytes int64      `json:"limitBytes"`
}
