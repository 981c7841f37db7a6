// Package report holds the benchmark's raw results, and turns them into ratios, verdicts, tables and a chart. It
// measures nothing.
package report

import "time"

// System names what is measured.
type System string

// The systems.
const (
	Highwater System = "highwater"
	Kafka     System = "kafka"
	Floor     System = "floor"
	// Release is an earlier Highwater, which the checkout must keep up with.
	Release System = "release"
)

// Systems returns all systems.
func Systems() []System { return []System{Highwater, Release, Kafka, Floor} }

// Results is everything that a run measured. Durations are nanoseconds in JSON.
type Results struct {
	// Measured is a sentence with the date and the machine.
	Measured string `json:"measured"`
	// Peer names the versions of Kafka and Java.
	Peer string `json:"peer,omitempty"`
	// Release names the release or commit that ran as the system Release.
	Release string `json:"release,omitempty"`
	// Scale is the length of the rounds relative to the default.
	Scale     float64             `json:"scale"`
	Workloads map[string]Workload `json:"workloads"`
}

// Workload has the results of each system that ran it.
type Workload map[System]Series

// Series is one system's results for one workload.
type Series struct {
	Warmup []Sample `json:"warmup,omitempty"`
	// Rounds with the same index ran one after the other on all systems.
	Rounds []Sample `json:"rounds"`
	// Counted is a further round with Syscalls and Switches, whose times are distorted.
	Counted *Sample `json:"counted,omitempty"`
}

// Sample is one round on one system. Server figures are sums over its 3 nodes, except PeakRSS and NodeCPU.
type Sample struct {
	// Records counts what a workload repeats, which may also be commits, partitions or logins.
	Records  int64         `json:"records,omitempty"`
	Requests int64         `json:"requests,omitempty"`
	Elapsed  time.Duration `json:"elapsed"`
	// ClientRate, in records per second, replaces Records/Elapsed for a client that times itself.
	ClientRate float64       `json:"clientRate,omitempty"`
	P50        time.Duration `json:"p50,omitempty"`
	P99        time.Duration `json:"p99,omitempty"`
	CPU        time.Duration `json:"cpu,omitempty"`
	// Bytes is the size of the records' values in a bulk workload.
	Bytes int64 `json:"bytes,omitempty"`
	// Retries counts the connections of a storm that failed before their login.
	Retries int64 `json:"retries,omitempty"`
	// RoundTrip is the delay that a proxy added between brokers.
	RoundTrip time.Duration `json:"roundTrip,omitempty"`
	// UndisturbedP99 is the P99 of the same load just before a disturbance.
	UndisturbedP99 time.Duration `json:"undisturbedP99,omitempty"`
	// NodeCPU is the CPU time of the busiest node.
	NodeCPU time.Duration `json:"nodeCPU,omitempty"`
	// CompilerCPU is the JIT compiler's part of CPU.
	CompilerCPU time.Duration `json:"compilerCPU,omitempty"`
	// IdleCPU is what the other systems used meanwhile.
	IdleCPU time.Duration `json:"idleCPU,omitempty"`
	// PeakRSS is that of the largest node, in bytes.
	PeakRSS       int64  `json:"peakRSS,omitempty"`
	Switches      int64  `json:"switches,omitempty"`
	Syscalls      int64  `json:"syscalls,omitempty"`
	SyscallSource string `json:"syscallSource,omitempty"`
	// ReplicaFetches is known only for Highwater.
	ReplicaFetches int64 `json:"replicaFetches,omitempty"`
}

func (s Sample) perRecord(total int64) float64 { return float64(total) / float64(s.Records) }

// cpuPerRecord leaves out the JIT compiler, whose work ends in a long-running JVM.
func (s Sample) cpuPerRecord() float64 { return s.perRecord(int64(s.CPU - s.CompilerCPU)) }

func (s Sample) compilerShare() float64 { return float64(s.CompilerCPU) / float64(s.CPU) }

func (s Sample) slowdown() float64 { return float64(s.P99) / float64(s.UndisturbedP99) }

func (s Sample) nodeLoad() float64 { return float64(s.NodeCPU) / float64(s.Elapsed) }

func (s Sample) p50RoundTrips() float64 { return float64(s.P50) / float64(s.RoundTrip) }

func (s Sample) p99RoundTrips() float64 { return float64(s.P99) / float64(s.RoundTrip) }

func (s Sample) bytesPerSecond() float64 { return float64(s.Bytes) / s.Elapsed.Seconds() }

func (s Sample) perSecond() float64 {
	if s.ClientRate > 0 {
		return s.ClientRate
	}
	return float64(s.Records) / s.Elapsed.Seconds()
}
