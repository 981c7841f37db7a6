package brokerconfig

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func getFrom(configs map[string]string) topicconfig.Get {
	return func(name string) (string, bool) { value, set := configs[name]; return value, set }
}

func TestOffsetRetention(t *testing.T) {
	for value, least := range map[string]time.Duration{"43200": 30 * 24 * time.Hour, "2147483647": 290 * 365 * 24 * time.Hour, "invalid": 7 * 24 * time.Hour} {
		if got := (Groups{Cluster: getFrom(map[string]string{OffsetsRetention: value})}).Timing().OffsetRetention; got < least {
			t.Errorf("%s: got %s, want at least %s", value, got, least)
		}
	}
}

func TestSessionOfAGroupFollowsLaterChangesOfTheCluster(t *testing.T) {
	type configs = map[string]string
	for _, c := range []struct {
		cluster, own       configs
		timeout, heartbeat time.Duration
	}{
		{nil, configs{groupSession: "50000"}, 50 * time.Second, 5 * time.Second},
		{nil, configs{groupSession: "300000", groupHeartbeat: "1"}, time.Minute, 5 * time.Second},
		{configs{consumerSession: "9000", minConsumerSession: "6000"}, configs{groupHeartbeat: "15000"}, 9 * time.Second, 3 * time.Second},
	} {
		if timeout, heartbeat := (Groups{Cluster: getFrom(c.cluster)}).Session(getFrom(c.own)); timeout != c.timeout || heartbeat != c.heartbeat {
			t.Errorf("%v with %v: got %s and %s, want %s and %s", c.own, c.cluster, timeout, heartbeat, c.timeout, c.heartbeat)
		}
	}
}
