package mirrorlink_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestTranslateKeepsAtLeastWhatTheSourceKeeps(t *testing.T) {
	type configs = map[string]string
	const unlimited = "9223372036854775807"
	for _, c := range []struct {
		source, want configs
		replaced     string
	}{
		{configs{"retention.ms": "5", "flush.ms": "1"}, configs{"retention.ms": "5"}, ""},
		{configs{"delete.retention.ms": "-1"}, configs{"delete.retention.ms": unlimited}, ""},
		{configs{"segment.ms": "-1"}, configs{"segment.ms": unlimited}, ""},
		{configs{"retention.bytes": "-5"}, configs{"retention.bytes": "-1"}, ""},
		{configs{"cleanup.policy": "compact,compact"}, configs{"cleanup.policy": "compact"}, ""},
		{configs{"max.message.bytes": "4294967295"}, configs{"max.message.bytes": "2147483647"}, "max.message.bytes"},
		{configs{"compression.type": "brotli"}, configs{"compression.type": "producer"}, "compression.type"},
		{
			configs{"message.timestamp.difference.max.ms": unlimited, "message.timestamp.before.max.ms": "5"},
			configs{"message.timestamp.after.max.ms": unlimited, "message.timestamp.before.max.ms": "5"}, "",
		},
		{
			configs{"cleanup.policy": "", "retention.ms": "5"},
			configs{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}, "cleanup.policy",
		},
		{
			configs{"min.compaction.lag.ms": "9", "max.compaction.lag.ms": "5"},
			configs{"min.compaction.lag.ms": "9", "max.compaction.lag.ms": "9"}, "max.compaction.lag.ms",
		},
		{configs{topicconfig.DeadLetterQueueEnable: "TRUE"}, configs{topicconfig.DeadLetterQueueEnable: "true"}, ""},
		{configs{topicconfig.DeadLetterQueueEnable: "false"}, configs{}, ""},
	} {
		if got, replaced := mirrorlink.Translate(c.source); !maps.Equal(got, c.want) || strings.Join(replaced, ",") != c.replaced {
			t.Errorf("%v: got %v and %q, want %v and %q", c.source, got, replaced, c.want, c.replaced)
		}
	}
}

func TestEveryValueOfASourceBecomesAValidOne(t *testing.T) {
	for _, name := range mirrorlink.FollowedConfigs() {
		for _, value := range []string{"", "-1", "-2", "0", "1.5", "NaN", "none", "18446744073709551615", strings.Repeat("0", 99)} {
			got, _ := mirrorlink.Translate(map[string]string{name: value})
			if err := topicconfig.Validate(name, got[name]); err != nil || len(got[name]) > 64 {
				t.Errorf("%s=%s becomes %q: %v", name, value, got[name], err)
			}
		}
	}
}
