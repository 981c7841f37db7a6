package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// FullChanged reports that Report.Full has changed. Only the newest is kept.
const FullChanged = "FullChanged"

// MaxFullPartitions is the most entries of Report.Full.
const MaxFullPartitions = 1000

// FullPartition is a partition that this node leads, and that rejects writes at its tenant's size limit.
type FullPartition struct {
	TopicID    ident.UUID `json:"topicId"`
	Index      int32      `json:"index"`
	LimitBytes int64      `json:"limitBytes"`
}

// Partition returns the topic id and the index.
func (p FullPartition) Partition() ident.TopicPartition {
	return ident.TopicPartition{Topic: p.TopicID, Index: p.Index}
}
