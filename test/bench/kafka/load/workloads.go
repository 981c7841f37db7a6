// Package load defines the benchmark's workloads, and measures one round of a workload on one cluster.
package load

import (
	"context"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// Stage is the kind of cluster that a workload needs.
type Stage int

// The stages. All but Plaintext have TLS, SCRAM and ACLs.
const (
	Shared    Stage = iota // one cluster of each system for most workloads
	Plaintext              // the only stage in which the floor runs
	Unstarted              // the workload starts its own clusters
	Crowded                // for one workload, whose partitions would take long to delete and are discarded with the clusters
	Alone                  // like Crowded, with only Highwater and its release running
	Proxied                // brokers replicate through delay proxies
)

// Workload is one kind of load.
type Workload struct {
	Name  string
	Stage Stage
	// RoundTrip is the delay between brokers in the stage Proxied.
	RoundTrip time.Duration
	// HighwaterOnly is set if only Highwater and its release run it.
	HighwaterOnly bool
	// Java is set if its client needs Kafka's jars.
	Java bool
	// Metered is set if its rounds measure CPU time. Such workloads are warmed up and profiled.
	Metered bool
	// Profiled is set if it is profiled although it is not metered.
	Profiled bool
	// Counted adds a round that counts system calls and context switches.
	Counted bool
	// Open prepares the rounds on one system.
	Open func(context.Context, Target) (Session, error)
}

// RunsOn reports whether a system can run the workload.
func (w Workload) RunsOn(system report.System) bool {
	return system == report.Highwater || system == report.Release ||
		system == report.Kafka && !w.HighwaterOnly || system == report.Floor && w.Stage == Plaintext
}

// Target is the system under test.
type Target struct {
	// Cluster is running, except in the stage Unstarted, where it has only Options.
	*cluster.Cluster
	// Scale multiplies the length of each round.
	Scale float64
}

func (t Target) scaled(records int) int { return max(1, int(float64(records)*t.Scale)) }

func (t Target) scaledTime(d time.Duration) time.Duration { return time.Duration(float64(d) * t.Scale) }

// Session is a workload that is prepared on one system.
type Session interface {
	// Round measures once, and fails unless every record that it counts was acknowledged or consumed.
	Round(context.Context, *Meter) (report.Sample, error)
	// Close deletes the session's topics, unless its stage discards them.
	Close(context.Context) error
}

// steadyRate is in records per second.
const steadyRate = 5000

// Workloads returns all workloads in the order in which they run. Small requests come first because they warm up a JVM
// fastest. Groups and transactions leave internal topics behind and faults restart nodes, so those come late.
func Workloads() []Workload {
	large := bulk{partitions: 12, records: 200_000, values: randomValues}
	wide := bulk{partitions: 500, records: 100_000, values: randomValues, keepTopic: true}
	small := bulk{partitions: 12, records: 1_200_000, values: textValues, lz4: true}
	paced := steady{partitions: 12, records: 3 * steadyRate, rate: steadyRate}
	oneAtATime := single{duration: 1500 * time.Millisecond}
	cached := consume{records: 240_000, passes: 5}
	// Each round fills a file of Highwater's flush journal, so that it includes the deferred syncs of the segments.
	const journalRecords = 32_000
	return append([]Workload{
		{Name: "steady", Metered: true, Counted: true, Open: paced.open},
		{Name: "light", Metered: true, Counted: true, Open: steady{partitions: 12, records: 3000, rate: 1000}.open},
		{Name: "single", Metered: true, Counted: true, Open: oneAtATime.open},
		{Name: "bulk", Metered: true, Open: large.open},
		{Name: "bulk-lz4", Metered: true, Open: small.open},
		{Name: "bulk-500", Metered: true, Open: wide.open},
		{Name: "consume", Metered: true, Open: cached.open},
		{Name: "java-bulk", Java: true, Metered: true, Open: javaProducer{client: new(javaClient), records: 100_000}.open},
		{Name: "java-steady", Java: true, Metered: true, Open: javaProducer{client: new(javaClient), records: 3 * steadyRate, paced: true}.open},
		{Name: "group", Metered: true, Open: consume{records: 240_000, passes: 5, members: 3}.open},
		{Name: "rebalance", Open: openRebalance},
		{Name: "queue-1", Metered: true, Open: queue{records: 200_000, members: 1}.open},
		{Name: "queue-16", Metered: true, Open: queue{records: 200_000, members: 16}.open},
		{Name: "queue-200", Metered: true, Open: queue{records: 200_000, members: 200}.open},
		{Name: "flush-12", Metered: true, Open: flush{partitions: 12, producers: 64, records: journalRecords}.open},
		{Name: "flush-500", Metered: true, Open: flush{partitions: 500, producers: 64, records: journalRecords}.open},
		{Name: "txn", Metered: true, Open: transactions{producers: 4, duration: 2 * time.Second}.open},
		{Name: "logins", Metered: true, Open: logins{clients: 5000}.open},
		{Name: "cold-read", Profiled: true, Open: disturbed{newDisturbance: newColdRead}.open},
		{Name: "compaction", Profiled: true, Open: disturbed{newDisturbance: newCompaction}.open},
		{Name: "copy", Profiled: true, Open: replicaCopy{bytes: 1e9}.open},
		{Name: "create", Profiled: true, Open: create{partitions: 4000}.open},
		{Name: "freeze", Open: failover{freeze: true}.open},
		{Name: "kill", Open: failover{}.open},
		{Name: "plain-steady", Stage: Plaintext, Metered: true, Counted: true, Open: paced.open},
		{Name: "plain-single", Stage: Plaintext, Metered: true, Counted: true, Open: oneAtATime.open},
		{Name: "plain-bulk", Stage: Plaintext, Metered: true, Open: large.open},
		{Name: "plain-consume", Stage: Plaintext, Metered: true, Open: cached.open},
		{Name: "rejoin", Stage: Crowded, Open: rejoin{partitions: 4000}.open},
		{Name: "idle", Stage: Alone, HighwaterOnly: true, Profiled: true, Open: idle{topics: 5, partitions: 4000, duration: 30 * time.Second}.open},
		{Name: "cold-start", Stage: Unstarted, Open: openColdStart},
	}, delayedWorkloads()...)
}

// delayedWorkloads warm up only without delay, because a delay leaves a JVM too few requests for that.
func delayedWorkloads() (all []Workload) {
	onePartition := bulk{partitions: 1, records: 150_000, values: randomValues}
	for _, millis := range []int{0, 10, 2} {
		add := func(name string, w Workload) {
			w.Name = fmt.Sprint(report.DelayedPrefix, millis, "-", name)
			w.Stage, w.RoundTrip, w.Profiled = Proxied, time.Duration(millis)*time.Millisecond, true
			all = append(all, w)
		}
		add("single", Workload{Metered: millis == 0, Open: single{duration: time.Second}.open})
		if millis > 0 {
			add("steady", Workload{Open: steady{partitions: 12, records: 3000, rate: 1000}.open})
		}
		add("bulk", Workload{Metered: millis == 0, Open: onePartition.open})
		add("copy", Workload{Open: replicaCopy{bytes: 500e6}.open})
	}
	return all
}
