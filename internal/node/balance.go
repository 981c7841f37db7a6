package node

import (
	"errors"
	"time"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// LeaderBalance controls when leadership returns to the preferred replicas. A round moves at most 1,000 leaders; if
// more remain, the next round follows after 500 ms.
type LeaderBalance nodeapi.LeaderBalanceSettings[Duration]

func (b LeaderBalance) validate() error {
	if b.Interval != 0 && time.Duration(b.Interval) < time.Second {
		return errors.New("leaderBalance.interval must be at least 1s; omit it for the default of 5m")
	}
	return nil
}

// balanceInterval converts the setting for the controller core: 0 is the default, and negative disables balancing.
func balanceInterval(b LeaderBalance) time.Duration {
	if b.Disabled {
		return -1
	}
	return time.Duration(b.Interval)
}
