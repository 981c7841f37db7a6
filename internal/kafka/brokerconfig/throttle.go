package brokerconfig

import (
	"math"
	"strconv"
	"strings"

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

var rates = []struct{ name, doc string }{
	{FollowerRate, "Bytes per second that a broker fetches for the lagging replicas in follower.replication.throttled.replicas."},
	{LeaderRate, "Bytes per second that a broker sends to lagging followers of the replicas in leader.replication.throttled.replicas."},
	{LogDirRate, "Has no effect, because a broker has one log directory."},
}

func isRate(name string) bool {
	return name == LeaderRate || name == FollowerRate || name == LogDirRate
}

func parseRate(value string) (int64, bool) {
	rate, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	return rate, err == nil && rate >= 0
}

// Rate returns a throttle of a broker: its own, else the cluster default, else Unlimited.
func Rate(image *metadata.Image, id ident.NodeID, name string) int64 {
	broker, cluster := dynamic(image, id)
	for _, config := range []metadata.Config{broker, cluster} {
		value, _ := config.Get(name)
		if rate, ok := parseRate(value); ok {
			return rate
		}
	}
	return Unlimited
}
