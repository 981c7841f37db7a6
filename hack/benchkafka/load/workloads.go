// Package load defines the benchmark's workloads, and measures one round of a workload on one cluster.
package load

import (
	"context"
	"time"

	"github.com/highwater-io/highwater/hack/benchkafka/cluster"
	"github.com/highwater-io/highwater/hack/benchkafka/report"
)

// Stage is the kind of cluster that a workload needs.
type Stage int

// The stages, in the order in which they run.
const (
	Plaintext Stage = iota
	TLS
	Unstarted // the workload starts its own clusters
)

// Workload is one kind of load.
type Workload struct {
	Name  string
	Stage Stage
	// Floor is set if the floor can run it.
	Floor bool
	// Java is set if its client needs Kafka's jars.
	Java bool
	// Metered is set if its rounds measure CPU time. Only such workloads are warmed up and profiled.
	Metered bool
	// Counted adds a round that counts system calls and context switches.
	Counted bool
	// Open prepares the rounds on one system.
	Open func(context.Context, Target) (Session, error)
}

// Target is the system under test.
type Target struct {
	// Cluster is running, except in the stage Unstarted, where it has only Options.
	*cluster.Cluster
	// Scale multiplies the length of each round.
	Scale float64
}

func (t Target) scaled(records int) int { return max(1, int(float64(records)*t.Scale)) }

// Session is a workload that is prepared on one system.
type Session interface {
	// Round measures once, and fails unless every record that it counts was acknowledged or consumed.
	Round(context.Context, *Meter) (report.Sample, error)
	// Close deletes the session's topics.
	Close(context.Context) error
}

// steadyRate is in records per second.
const steadyRate = 5000

// Workloads returns all workloads in the order in which they run. Small requests come first because they warm up a JVM
// fastest. Groups leave the partitions of __consumer_offsets behind and faults restart nodes, so those come last.
func Workloads() []Workload {
	large := bulk{partitions: 12, records: 200_000, values: randomValues}
	wide := bulk{partitions: 500, records: 100_000, values: randomValues, keepTopic: true}
	small := bulk{partitions: 12, records: 1_200_000, values: textValues, lz4: true}
	paced := steady{partitions: 12, records: 3 * steadyRate}
	return []Workload{
		{Name: "steady", Floor: true, Metered: true, Counted: true, Open: paced.open},
		{Name: "single", Floor: true, Metered: true, Counted: true, Open: single{duration: 1500 * time.Millisecond}.open},
		{Name: "bulk", Floor: true, Metered: true, Open: large.open},
		{Name: "bulk-lz4", Floor: true, Metered: true, Open: small.open},
		{Name: "bulk-500", Floor: true, Metered: true, Open: wide.open},
		{Name: "consume", Floor: true, Metered: true, Open: consume{records: 240_000, passes: 5}.open},
		{Name: "java-bulk", Java: true, Metered: true, Open: javaProducer{client: new(javaClient), records: 100_000}.open},
		{Name: "java-steady", Java: true, Metered: true, Open: javaProducer{client: new(javaClient), records: 3 * steadyRate, paced: true}.open},
		{Name: "group", Metered: true, Open: consume{records: 240_000, passes: 5, members: 3}.open},
		{Name: "rebalance", Open: openRebalance},
		{Name: "freeze", Open: failover{freeze: true}.open},
		{Name: "kill", Open: failover{}.open},
		{Name: "tls-steady", Stage: TLS, Metered: true, Open: paced.open},
		{Name: "tls-bulk", Stage: TLS, Metered: true, Open: large.open},
		{Name: "cold-start", Stage: Unstarted, Open: openColdStart},
	}
}
