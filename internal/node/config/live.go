package config

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Settings can change while the node runs. The zero value selects the defaults.
type Settings struct {
	Snapshots Snapshots
	// ReassignmentBytesPerSecond is 0 for no limit.
	ReassignmentBytesPerSecond  int64
	SlowLeaderDetectionDisabled bool
	// FlushPageCache turns flush: Auto off.
	FlushPageCache   bool
	AutoCreateTopics bool
	// DefaultPartitions and DefaultReplicationFactor replace those of Config, which are the values at startup.
	DefaultPartitions        int32
	DefaultReplicationFactor int16
	Transactions             Transactions
}

// Transactions is node.Transactions.
type Transactions nodeapi.TransactionSettings[time.Duration]

// Snapshots is node.Snapshots.
type Snapshots nodeapi.SnapshotSettings[time.Duration]

// Live holds the current Settings. It is safe for concurrent use.
type Live struct {
	settings    atomic.Pointer[Settings]
	volumeBytes atomic.Int64
	gated       atomic.Pointer[[]ident.NodeID]
}

// NewLive returns a holder with initial settings.
func NewLive(settings Settings) *Live {
	l := new(Live)
	l.Set(settings)
	l.SetVolume(math.MaxInt64)
	l.SetGatedBrokers(nil)
	return l
}

// Current returns the settings as they were set.
func (l *Live) Current() Settings { return *l.settings.Load() }

// Set replaces the settings.
func (l *Live) Set(settings Settings) { l.settings.Store(&settings) }

// GatedBrokers returns the brokers that leader balancing skips. The caller must not modify the result.
func (l *Live) GatedBrokers() []ident.NodeID { return *l.gated.Load() }

// SetGatedBrokers replaces the brokers that leader balancing skips.
func (l *Live) SetGatedBrokers(ids []ident.NodeID) { l.gated.Store(&ids) }

// SetVolume records the size of the metadata volume.
func (l *Live) SetVolume(bytes int64) { l.volumeBytes.Store(bytes) }

// Transactions returns the limits of transactions with Kafka's defaults filled in.
func (l *Live) Transactions() Transactions {
	t := l.settings.Load().Transactions
	return Transactions{
		MaxTimeout:   cmp.Or(t.MaxTimeout, brokerconfig.DefaultTransactionMaxTimeout),
		IDExpiration: cmp.Or(t.IDExpiration, brokerconfig.DefaultTransactionalIDExpiration),
	}
}

// Snapshots returns the snapshot limits with defaults filled in. The default sizes are lower on a small volume.
func (l *Live) Snapshots() Snapshots {
	s, volume := l.Current().Snapshots, l.volumeBytes.Load()
	return Snapshots{
		MaxNewBytes:    cmp.Or(s.MaxNewBytes, min(20<<20, max(volume/32, MinSegmentBytes))),
		RetentionBytes: cmp.Or(s.RetentionBytes, min(100<<20, max(volume/8, MinSegmentBytes))),
		MaxInterval:    cmp.Or(s.MaxInterval, time.Hour),
		RetentionAge:   cmp.Or(s.RetentionAge, 7*24*time.Hour),
	}
}
