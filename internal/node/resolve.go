package node

import (
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// resolve converts the configuration to the form that the components read.
func (c *Config) resolve() config.Config {
	defaults := c.Shared.Defaults
	var voters []config.Voter
	for _, v := range c.Shared.Voters {
		voters = append(voters, config.Voter(v))
	}
	restoreBrokers := 0
	if tiering, err := nodeapi.ParseTiering(c.TieredStorage); err == nil && tiering.Restore != nil {
		restoreBrokers = tiering.Restore.Brokers
	}
	return config.Config{
		NodeID: c.NodeID, DirectoryID: c.DirectoryID, Voter: c.Voter, Data: c.Data, Rack: c.Rack,
		AdvertisedController: c.AdvertisedController, AdvertisedInternal: c.AdvertisedInternal,
		ClientListeners: c.advertisedListeners(),
		DataDir:         c.DataDir, MetadataDir: c.MetadataDir,
		FormatPermitFile: c.FormatPermitFile, TerminationLog: c.TerminationLog, BootIDFile: c.BootIDFile,
		MinFreeBytes: c.MinFreeBytes, MemoryLimitBytes: c.MemoryLimitBytes, RecoveryThreads: c.RecoveryThreads,
		CleanerIOBytes: c.CleanerIOBytes, CleanerMapBytes: c.CleanerMapBytes, ScrubInterval: c.ScrubInterval,

		ClusterID:                c.Shared.ClusterID,
		Voters:                   voters,
		TopicDefaults:            config.TopicDefaults(defaults.MinInSyncReplicas, defaults.Flush == FlushAlways),
		DefaultReplicationFactor: defaults.ReplicationFactor,
		DefaultPartitions:        defaults.Partitions,
		ReplicaLagTimeMax:        time.Duration(defaults.ReplicaLagTimeMax),
		ProducerIDExpiration:     time.Duration(defaults.ProducerIDExpiration),
		BalanceInterval:          balanceInterval(c.Shared.LeaderBalance),
		Timing:                   config.Timing(c.Timing),
		TieredStorage:            c.TieredStorage != "",
		RestoreBrokers:           restoreBrokers,
	}
}

// settings returns the part that can change while the node runs.
func (c SharedConfig) settings() config.Settings {
	s := c.Snapshots
	return config.Settings{
		Snapshots: config.Snapshots{
			MaxNewBytes: s.MaxNewBytes, MaxInterval: time.Duration(s.MaxInterval),
			RetentionBytes: s.RetentionBytes, RetentionAge: time.Duration(s.RetentionAge),
		},
		ReassignmentBytesPerSecond:  c.Reassignment.MaxBytesPerSecond,
		SlowLeaderDetectionDisabled: c.Defaults.SlowLeaderDetection == SlowLeaderDetectionDisabled,
		FlushPageCache:              c.Defaults.Flush == FlushPageCache,
		AutoCreateTopics:            c.Defaults.AutoCreateTopics,
		DefaultPartitions:           c.Defaults.Partitions,
		DefaultReplicationFactor:    c.Defaults.ReplicationFactor,
		Transactions:                config.Transactions{MaxTimeout: time.Duration(c.Transactions.MaxTimeout), IDExpiration: time.Duration(c.Transactions.IDExpiration)},
	}
}
