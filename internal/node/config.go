package node

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Config is the configuration of one node: its flags and the file shared by all nodes.
type Config struct {
	NodeID      ident.NodeID
	DirectoryID ident.UUID
	Voter       bool
	Data        bool

	// DataDir holds the partitions, MetadataDir the metadata log; they may be one directory, as in Kafka.
	DataDir     string
	MetadataDir string
	// MinFreeBytes is the free space that records may not use. 0 reserves nothing; a negative value reserves 5%
	// of the volume, up to 256 MiB.
	MinFreeBytes int64

	// The listeners are host:port addresses to bind. The advertised addresses are those given to peers and clients.
	ControllerListener   string
	InternalListener     string
	ExternalListener     string
	HTTPListener         string
	AdvertisedController string
	AdvertisedInternal   string
	AdvertisedExternal   string
	// ClientListeners, if not empty, replaces the plaintext listener of ExternalListener and AdvertisedExternal.
	ClientListeners []ClientListener
	Security        Security

	Rack             string
	FormatPermitFile string
	// AwaitWithdrawal keeps a voter out of the quorum until its format permit is withdrawn, so that it cannot reformat a
	// lost volume after voting. The issuer must withdraw the permit once /facts reports the directory id.
	AwaitWithdrawal bool
	// RecoverQuorumFrom lists the HTTP listeners (host:port) of all other nodes that still have their volumes after a
	// majority of the voters lost theirs. A voter that formats an empty volume then starts a new quorum from their most
	// recent metadata, with itself as the only voter. It has no effect on a formatted volume. Set it on 1 voter only.
	RecoverQuorumFrom []string
	TerminationLog    string
	// RecoveryThreads is how many logs are opened at a time (num.recovery.threads.per.data.dir), except new and small ones; 0 is 1.
	RecoveryThreads int
	// ScrubInterval is the interval between the starts of checksum scans of all segments. 0 disables periodic
	// scans; segments in which a lookup found corruption are still scanned.
	ScrubInterval time.Duration
	// CleanerIOBytes limits compaction I/O per second (log.cleaner.io.max.bytes.per.second); 0 means unlimited.
	// CleanerMapBytes is the size of its key map (log.cleaner.dedupe.buffer.size); 0 selects DefaultCleanerMapBytes or
	// 1/32 of the memory limit, whichever is less.
	CleanerIOBytes  int64
	CleanerMapBytes int64
	// MemoryLimitBytes is the memory from which the node derives its limits on requests, sessions and caches. Zero
	// means 2 GiB. Run does not change the Go runtime's memory limit, which belongs to the process.
	MemoryLimitBytes int64
	HostsFile        string
	// BootIDFile holds the host's boot id. If it is unset or unreadable, every crash counts as a host crash, which can
	// lose acknowledged records.
	BootIDFile string
	// ClockOffsetFile, for tests, holds an offset to the wall clock.
	ClockOffsetFile string

	Shared SharedConfig
	// SharedFile is the path of Shared. If set, the node reloads Snapshots, Reassignment, Transactions and, of Defaults,
	// SlowLeaderDetection, AutoCreateTopics, Partitions and ReplicationFactor from it while running.
	SharedFile string
	// MirrorsFile has the sources of the mirrored topics, with their credentials. It is reloaded, and need not exist.
	MirrorsFile string
	// TieredStorage is a JSON object that names the cluster's bucket, or empty; see docs/node.md.
	TieredStorage string
	Timing        Timing
}

// SharedConfig is the file (--config) that is the same on all nodes of a cluster.
type SharedConfig struct {
	// ClusterID is the cluster's uuid, 22 characters.
	ClusterID ident.UUID `json:"clusterId"`
	// Voters lists the initial and the joining voters. Their directory ids are used only to format an empty volume;
	// afterwards the metadata log holds the voter set, and this list serves for bootstrapping.
	Voters []VoterConfig `json:"voters"`
	// Defaults apply to topics that do not override them.
	Defaults Defaults `json:"defaults"`
	// Snapshots controls when metadata snapshots are taken and how long they are retained.
	Snapshots Snapshots `json:"snapshots"`
	// Reassignment throttles reassignments.
	Reassignment Reassignment `json:"reassignment"`
	// LeaderBalance controls when leadership returns to the preferred replicas.
	LeaderBalance LeaderBalance `json:"leaderBalance"`
	// Transactions limits transactions. Earlier releases reject the field, so it is omitted when empty.
	Transactions Transactions `json:"transactions,omitzero"`
}

// Transactions holds the settings of the transaction coordinator. Each must fit a 32-bit number of milliseconds, as in Kafka.
type Transactions nodeapi.TransactionSettings[Duration]

// Reassignment throttles the replication caused by reassignments.
type Reassignment nodeapi.ReassignmentSettings

// Snapshots are the limits of metadata snapshots and of the log behind them.
type Snapshots nodeapi.SnapshotSettings[Duration]

// VoterConfig is a voter.
type VoterConfig nodeapi.VoterSetting

// Address is host:port of the voter's CONTROLLER listener.
func (v VoterConfig) Address() string { return net.JoinHostPort(v.Host, strconv.Itoa(v.Port)) }

// Defaults are the cluster-wide defaults of topic and replication settings.
type Defaults nodeapi.DefaultSettings[Duration, FlushPolicy, SlowLeaderDetection]

// SlowLeaderDetection controls whether a broker that appends much more slowly than its followers gives up its
// leaderships.
type SlowLeaderDetection string

// The values of SlowLeaderDetection.
const (
	SlowLeaderDetectionEnabled  SlowLeaderDetection = "Enabled"
	SlowLeaderDetectionDisabled SlowLeaderDetection = "Disabled"
)

// FlushPolicy controls when a replica acknowledges a record.
type FlushPolicy string

const (
	// FlushAuto acknowledges after fsync if one host could have every copy of a record. It is the default.
	FlushAuto FlushPolicy = "Auto"
	// FlushPageCache acknowledges after the write to the page cache, and relies on other replicas to survive a power
	// loss, as Kafka does.
	FlushPageCache FlushPolicy = "PageCache"
	// FlushAlways acknowledges after fsync.
	FlushAlways FlushPolicy = "Always"
)

// Duration is a time.Duration written as Go and Kubernetes write one: "30s".
type Duration time.Duration

// UnmarshalJSON parses a string such as "30s". It rejects a number, whose unit would be ambiguous.
func (d *Duration) UnmarshalJSON(b []byte) error {
	text, err := strconv.Unquote(string(b))
	if err != nil {
		return fmt.Errorf("duration %s must be a string with a unit, such as \"30s\"", b)
	}
	parsed, err := time.ParseDuration(text)
	if err != nil {
		return err
	}
	*d = Duration(parsed)
	return nil
}

// MarshalJSON writes what UnmarshalJSON reads.
func (d Duration) MarshalJSON() ([]byte, error) {
	return []byte(strconv.Quote(time.Duration(d).String())), nil
}

// Timing holds a node's intervals and timeouts.
type Timing struct {
	HeartbeatInterval time.Duration
	SessionTimeout    time.Duration
	FetchMaxWait      time.Duration
	// RetryBackoff is the pause after a failed request to another node, with jitter on top.
	RetryBackoff time.Duration
	// RequestTimeout limits a request to another node, in addition to any wait that the request specifies.
	RequestTimeout time.Duration
	// CheckpointInterval is the period of the high-watermark, recovery-point and log-start checkpoints.
	CheckpointInterval time.Duration
	// DirProbeInterval is the first pause before an offline directory is tried again; it doubles up to 30 s.
	DirProbeInterval time.Duration
	// CleanerInterval is the pause of log compaction when there is nothing to be compacted (log.cleaner.backoff.ms).
	CleanerInterval time.Duration
	// StrayDelay is how long the directory of an unknown topic is kept before deletion (file.delete.delay.ms).
	StrayDelay time.Duration
	// ShutdownTimeout bounds the controlled shutdown; after it the node stops as it is.
	ShutdownTimeout time.Duration
	// QuorumFetchTimeout is how long a voter waits for the quorum leader before it starts an election
	// (controller.quorum.fetch.timeout.ms). A leader resigns after twice as long without a majority. 0 means 600 ms.
	QuorumFetchTimeout time.Duration
}

// DefaultTiming returns the intervals and timeouts for production.
func DefaultTiming() Timing { return Timing(config.DefaultTiming()) }

// LoadSharedConfig reads the file of --config. Unknown fields are errors: a misspelt one would be ignored.
func LoadSharedConfig(path string) (SharedConfig, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return SharedConfig{}, fmt.Errorf("read the cluster configuration: %w", err)
	}
	var shared SharedConfig
	if err := yaml.UnmarshalStrict(raw, &shared); err != nil {
		return SharedConfig{}, fmt.Errorf("cluster configuration %s: %w", path, err)
	}
	if shared.Defaults.ReplicaLagTimeMax == 0 {
		shared.Defaults.ReplicaLagTimeMax = Duration(30 * time.Second)
	}
	if shared.Defaults.MinInSyncReplicas == 0 {
		shared.Defaults.MinInSyncReplicas = nodeapi.DefaultMinInSyncReplicas
	}
	if shared.Defaults.Flush == "" {
		shared.Defaults.Flush = FlushAuto
	}
	if shared.Defaults.ReplicationFactor == 0 {
		shared.Defaults.ReplicationFactor = 1
	}
	if shared.Defaults.ProducerIDExpiration < 0 || shared.Defaults.ProducerIDExpiration > 0 && time.Duration(shared.Defaults.ProducerIDExpiration) < time.Millisecond {
		return SharedConfig{}, fmt.Errorf("cluster configuration %s: defaults.producerIdExpiration must be at least 1ms", path)
	}
	if shared.Defaults.Partitions == 0 {
		shared.Defaults.Partitions = 1
	}
	return shared, nil
}

// Validate returns all errors in the configuration.
func (c *Config) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if c.NodeID < 0 {
		bad("--node-id must be 0 or greater, got %d", c.NodeID)
	}
	if !c.Voter && !c.Data {
		bad("--roles must be voter, data or voter,data")
	}
	if c.Shared.ClusterID.IsZero() {
		bad("--config: clusterId is missing")
	}
	if c.DirectoryID.IsReserved() {
		bad("--directory-id: %s is reserved; use the UUID assigned to the volume", c.DirectoryID)
	}
	if c.RecoveryThreads < 0 {
		bad("--recovery-threads must be at least 1, got %d", c.RecoveryThreads)
	}
	if c.ScrubInterval < 0 {
		bad("--scrub-interval must be 0 (disabled) or greater, got %s", c.ScrubInterval)
	}
	if c.CleanerIOBytes < 0 {
		bad("--cleaner-io-bytes-per-second must be 0 (unlimited) or greater, got %d", c.CleanerIOBytes)
	}
	if c.CleanerMapBytes < 0 {
		bad("--cleaner-dedupe-buffer-bytes must be 0 (the default) or greater, got %d", c.CleanerMapBytes)
	}
	if c.MemoryLimitBytes < 0 {
		bad("--memory-limit-bytes must be 0 (the default) or greater, got %d", c.MemoryLimitBytes)
	}
	if c.DataDir == "" {
		bad("--data-dir is missing")
	}
	if err := errors.Join(c.Shared.validateLive(), c.Shared.LeaderBalance.validate()); err != nil {
		bad("--config: %w", err)
	}
	if len(c.Shared.Voters) == 0 {
		bad("--config: voters is empty; list the voters of the metadata quorum")
	}
	if err := c.validateRecovery(); err != nil {
		bad("--recover-quorum-from: %w", err)
	}
	if _, err := nodeapi.ParseTiering(c.TieredStorage); c.TieredStorage != "" && err != nil {
		bad("--tiered-storage: %w", err)
	}
	errs = append(errs, c.Security.validate())
	seen := map[ident.NodeID]bool{}
	for i, v := range c.Shared.Voters {
		switch {
		case v.ID < 0 || v.Host == "" || v.Port <= 0 || v.Port > 65535:
			bad("--config: voters[%d] must have an id, a host and a port from 1 to 65535", i)
		case v.DirectoryID.IsReserved():
			bad("--config: voters[%d]: directoryId is missing or reserved", i)
		case seen[v.ID]:
			bad("--config: voters[%d]: duplicate id %d", i, v.ID)
		}
		seen[v.ID] = true
	}
	addresses := []struct{ flag, address string }{
		{"--listener-http", c.HTTPListener},
	}
	if c.Voter {
		addresses = append(addresses, []struct{ flag, address string }{
			{"--listener-controller", c.ControllerListener}, {"--advertised-controller", c.AdvertisedController}}...)
	}
	if c.Data {
		addresses = append(addresses, []struct{ flag, address string }{
			{"--listener-internal", c.InternalListener}, {"--advertised-internal", c.AdvertisedInternal}}...)
	}
	errs = append(errs, c.validateClientListeners())
	for _, a := range addresses {
		if _, _, err := config.SplitAddress(a.address); err != nil {
			bad("%s: %w", a.flag, err)
		}
	}
	return errors.Join(errs...)
}

// Defaults of log compaction. The map size is Kafka's; the rate leaves most of a typical disk to produce and fetch.
const (
	DefaultCleanerMapBytes = config.DefaultCleanerMapBytes
	DefaultCleanerIOBytes  = 64 << 20
)
