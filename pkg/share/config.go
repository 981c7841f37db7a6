package share

import (
	"time"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Feature enables share groups at level 1. It is not Kafka's share.version, because Kafka stores their state elsewhere:
// its brokers must not join such a cluster, and its data directories with share groups must not open.
const Feature = "highwater.share.version"

// Level is the highest level of Feature.
const Level int16 = 1

// Enabled reports whether clients may use share groups.
func Enabled(image *metadata.Image) bool { return image.Feature(Feature) > 0 }

const (
	// MaxWindow limits Config.Window, and so the size of a State.
	MaxWindow = 10_000
	// MaxDeliveries limits Config.DeliveryLimit.
	MaxDeliveries = 25
)

// Config is the configuration of one group.
type Config struct {
	SessionTimeout, HeartbeatInterval time.Duration
	MaxMembers                        int

	LockDuration  time.Duration
	DeliveryLimit int
	// Window limits the distance from the start offset to the last record that is delivered.
	Window        int
	Renew         bool
	ReadCommitted bool
	// Reset is where a partition without a start offset begins.
	Reset Reset

	// DeadLetterTopic is empty if rejected and exhausted records go to the Archive instead.
	DeadLetterTopic string
	// CopyRecord adds the key and value of a record to its dead letter.
	CopyRecord bool
}

// DefaultConfig has Kafka's defaults. It must not be modified.
var DefaultConfig = Config{
	SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, MaxMembers: 200,
	LockDuration: 30 * time.Second, DeliveryLimit: 5, Window: 2000, Renew: true, Reset: Latest,
}

// Reset is the age of the oldest record that a new group receives.
type Reset time.Duration

// The values of Reset that do not depend on timestamps.
const (
	Latest   Reset = -1
	Earliest Reset = -2
)
