package access

import "github.com/twmb/franz-go/pkg/kmsg"

// Metered is a CreateTopics, CreatePartitions or DeleteTopics request of a client that has a ControllerMutationRate. It
// exists only between a node's router and its controller.
type Metered struct {
	kmsg.Request
	Meter Meter
}

// A Meter counts the partitions that one request creates or deletes. Its methods must not block.
type Meter interface {
	// Admit reports whether the request may change one more topic, after it has changed that many partitions.
	Admit(partitions int) bool
	// Charge records the request's total. If the request is decided again, the new total replaces it.
	Charge(partitions int)
}
