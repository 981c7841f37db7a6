package brokerconfig

import (
	"math"
	"testing"

	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestDefaultsAndStoredConfigsCannotBreakACoordinator(t *testing.T) {
	defaults := imageWith(t,
		brokerRecord("", "log.cleanup.policy", "delete"),
		brokerRecord("", "log.message.timestamp.before.max.ms", "0"),
		brokerRecord("", "log.cleaner.delete.retention.ms", "0"),
		brokerRecord("", "log.cleaner.min.compaction.lag.ms", "999999999"),
		brokerRecord("1", "log.message.timestamp.after.max.ms", "0"),
		brokerRecord("1", "message.max.bytes", "10"))
	values := func(image *metadata.Image, topic string) topicconfig.Values {
		v, err := topicconfig.Defaults{}.Values(TopicSet(image, 1, topic))
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	for _, topic := range coordinatortopic.Topics() {
		stored := imagetest.With(defaults, &metadata.TopicRecord{Name: topic, TopicID: [16]byte{7}})
		stored = imagetest.WithConfig(stored, topic, "cleanup.policy", "compact,delete")
		stored = imagetest.WithConfig(stored, topic, "max.message.bytes", "10")
		for _, image := range []*metadata.Image{defaults, stored} {
			v := values(image, topic)
			keeps := v.Compact && !v.Delete && v.DeleteRetentionMs == 86_400_000 && v.MinCompactionLagMs == 0
			writes := v.MaxMessageBytes >= 1<<20 && min(v.TimestampBeforeMaxMs, v.TimestampAfterMaxMs) == math.MaxInt64
			if !keeps || !writes {
				t.Errorf("%s has %+v", topic, v)
			}
		}
		if v := values(imagetest.WithConfig(stored, topic, "delete.retention.ms", "5000"), topic); v.DeleteRetentionMs != 5000 {
			t.Errorf("%s ignores its own delete.retention.ms", topic)
		}
		if SourcesOf(defaults, 1, topic) == SourcesOf(defaults, 1, "orders") {
			t.Errorf("%s would share cached values with an ordinary topic", topic)
		}
	}
	if v := values(defaults, "orders"); v.Compact || v.MaxMessageBytes != 10 {
		t.Errorf("an ordinary topic has %+v", v)
	}
}
