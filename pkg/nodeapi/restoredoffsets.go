package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// MaxRestoredCommitBytes limits the body of a POST to RestoredOffsetsPath. That request has the parameter topicId and
// RestoredOffsets of one group. It commits those for whose partitions the group has none, and returns a RestoredCommit.
// A broker responds with 404 unless it knows the topic as restored, and with 503 while the group has no coordinator.
const MaxRestoredCommitBytes = 16 << 10

// RestoredCommit is zero if the group now has all of the offsets.
type RestoredCommit struct {
	// Coordinator is set if the request must go to that broker instead.
	Coordinator *ident.NodeID `json:"coordinator,omitempty"`
	// Active means that the group lacks an offset and has members, so nothing was committed.
	Active bool `json:"active,omitempty"`
	// Differs means that the group keeps another offset that it already had.
	Differs bool `json:"differs,omitempty"`
	// Incompatible means that nothing was committed, because a group of the other type has the id, or the offsets are a
	// share group's and queues are not enabled.
	Incompatible bool `json:"incompatible,omitempty"`
}
