package brokerconfig

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/share"
)

func TestShareGroupHasKafkasDefaultsAndTheClustersBounds(t *testing.T) {
	groups := Groups{Cluster: getFrom(nil)}
	if got := groups.Share(getFrom(nil)); got != share.DefaultConfig {
		t.Errorf("got %+v, want %+v", got, share.DefaultConfig)
	}
	got := groups.Share(getFrom(map[string]string{
		shareWindow.name: "9000", shareReset: "BY_DURATION:P1DT0.5S", shareIsolation: "READ_COMMITTED",
	}))
	if got.Window != 4000 || got.Reset != share.Reset(24*time.Hour+500*time.Millisecond) || !got.ReadCommitted {
		t.Errorf("got %+v", got)
	}
}

func TestInvalidShareGroupConfigsAreRejected(t *testing.T) {
	for name, values := range map[string][]string{
		shareReset:           {"", "none", "by_duration:", "by_duration:PT", "by_duration:-PT1H", "by_duration:1h"},
		shareIsolation:       {"committed"},
		shareRenew:           {"yes"},
		shareDeliveries.name: {"1", "11"},
		DeadLetterTopic:      {"orders", "dlq.a b"},
	} {
		for _, value := range values {
			if (Groups{Cluster: getFrom(nil)}).ValidateGroupConfig(name, value) == nil {
				t.Errorf("%s=%q is accepted", name, value)
			}
		}
	}
	unprefixed := Groups{Cluster: getFrom(map[string]string{deadLetterPrefix: ""})}
	if unprefixed.ValidateGroupConfig(DeadLetterTopic, "orders") != nil ||
		unprefixed.ValidateGroupConfig(DeadLetterTopic, "__consumer_offsets") == nil {
		t.Error("without a prefix, any topic but an internal one must be accepted")
	}
}
