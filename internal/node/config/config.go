package config

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Config is the part of node.Config that the components use and that is fixed while the node runs. The fields are
// documented there.
type Config struct {
	ClusterID   ident.UUID
	NodeID      ident.NodeID
	DirectoryID ident.UUID
	Voter, Data bool
	Rack        string
	Voters      []Voter

	AdvertisedController, AdvertisedInternal string
	ClientListeners                          []ClientListener

	DataDir, MetadataDir                         string
	FormatPermitFile, TerminationLog, BootIDFile string

	MinFreeBytes, MemoryLimitBytes  int64
	CleanerIOBytes, CleanerMapBytes int64
	RecoveryThreads                 int

	TopicDefaults            topicconfig.Defaults
	DefaultReplicationFactor int16
	DefaultPartitions        int32

	ScrubInterval, ReplicaLagTimeMax, ProducerIDExpiration time.Duration
	// BalanceInterval is 0 for the default, and negative if leader balancing is disabled.
	BalanceInterval time.Duration
	Timing          Timing

	// TieredStorage means that the node has a bucket. RestoreBrokers is nodeapi.Restore's Brokers, or 0 without a restore.
	TieredStorage  bool
	RestoreBrokers int
}

// MayVote reports whether the quorum may count on this node: it has the voter role, or is still listed as a voter.
func (c *Config) MayVote() bool {
	return c.Voter || slices.ContainsFunc(c.Voters, func(v Voter) bool { return v.ID == c.NodeID })
}

// Voter is node.VoterConfig.
type Voter nodeapi.VoterSetting

// Timing is node.Timing.
type Timing struct {
	HeartbeatInterval  time.Duration
	SessionTimeout     time.Duration
	FetchMaxWait       time.Duration
	RetryBackoff       time.Duration
	RequestTimeout     time.Duration
	CheckpointInterval time.Duration
	DirProbeInterval   time.Duration
	CleanerInterval    time.Duration
	StrayDelay         time.Duration
	ShutdownTimeout    time.Duration
	QuorumFetchTimeout time.Duration
}

// DefaultTiming returns the production values. Heartbeats are 4 times as frequent as Kafka's and sessions a third as
// long: fencing is always safe, and the session timeout bounds failover time.
func DefaultTiming() Timing {
	return Timing{
		HeartbeatInterval:  500 * time.Millisecond,
		SessionTimeout:     3 * time.Second,
		FetchMaxWait:       500 * time.Millisecond,
		RetryBackoff:       100 * time.Millisecond,
		RequestTimeout:     2 * time.Second,
		CheckpointInterval: 5 * time.Second,
		DirProbeInterval:   time.Second,
		CleanerInterval:    15 * time.Second,
		StrayDelay:         time.Minute,
		ShutdownTimeout:    20 * time.Second,
	}
}

// SplitAddress parses host:port with a numeric port.
func SplitAddress(address string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, fmt.Errorf("address %q must be host:port", address)
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %q must have a port from 0 to 65535", address)
	}
	return host, uint16(number), nil
}

// MinSegmentBytes is the smallest valid segment.bytes.
const MinSegmentBytes = 1 << 20

// DefaultCleanerMapBytes is Kafka's default of log.cleaner.dedupe.buffer.size.
const DefaultCleanerMapBytes = 128 << 20

// DefaultProducerIDExpiration is Kafka's default of producer.id.expiration.ms.
const DefaultProducerIDExpiration = 24 * time.Hour

// TopicDefaults expresses the cluster defaults as topic configs. It omits values that equal Kafka's defaults.
func TopicDefaults(minInSyncReplicas int32, flushAlways bool) topicconfig.Defaults {
	defaults := topicconfig.Defaults{}
	if minInSyncReplicas != 1 {
		defaults[topicconfig.MinInsyncReplicas] = strconv.Itoa(int(minInSyncReplicas))
	}
	if flushAlways {
		defaults[topicconfig.FlushMessages] = "1"
	}
	return defaults
}
