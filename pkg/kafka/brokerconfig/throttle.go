package brokerconfig

import (
	"math"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// The replication throttles of KIP-73 and KIP-113, in bytes per second.
const (
	LeaderRate   = "leader.replication.throttled.rate"
	FollowerRate = "follower.replication.throttled.rate"
	// LogDirRate limits copies between the directories of one broker. There are none: a broker has one directory.
	LogDirRate = "replica.alter.log.dirs.io.max.bytes.per.second"
)

// Unlimited is the default of every rate.
const Unlimited int64 = math.MaxInt64

// Rate returns a throttle of a broker: its own, else the cluster default, else Unlimited.
func Rate(image *metadata.Image, id ident.NodeID, name string) int64 { return Number(image, id, name) }
