package nodeapi

import "github.com/highwater-io/highwater/pkg/ident"

// TrafficPath is the route that returns a Traffic.
const TrafficPath = "/traffic"

// TrafficSamples is the number of intervals in a window. They follow the wall clock, so those of all brokers can be added.
const TrafficSamples = 5

// Flow is a kind of client traffic. Replication is not measured, because it follows from the writes and the assignment.
type Flow int

const (
	// FlowWrite is what producers, coordinators and Mirrors append to a leader.
	FlowWrite Flow = iota
	// FlowRead is what consumers and queues read, except for FlowRackRead.
	FlowRead
	// FlowRackRead is what consumers read from a replica because it is in their rack.
	FlowRackRead
	// Flows is the number of flows.
	Flows
)

// Traffic is what a broker has served in the last window.
type Traffic struct {
	// Complete is false, and Partitions is empty, until the broker has measured a whole window.
	Complete bool `json:"complete"`
	// Partitions omits those without traffic, and includes those that have left the broker.
	Partitions []PartitionTraffic `json:"partitions,omitempty"`
}

// PartitionTraffic has the rates per second of each flow and interval, the newest first.
type PartitionTraffic struct {
	TopicID ident.UUID                     `json:"topicId"`
	Index   int32                          `json:"index"`
	Bytes   [Flows][TrafficSamples]float32 `json:"bytes"`
	// Requests counts only those that carried records of the partition.
	Requests [Flows][TrafficSamples]float32 `json:"requests"`
}
