package mirrorlink

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Retention has the configs by which the source deletes records. A Topic can override them, and be edited while the
// source is lost, so only the link remembers them. A field is empty if the source did not report the config.
type Retention struct {
	Policy string `json:"policy,omitempty"`
	Ms     string `json:"ms,omitempty"`
	Bytes  string `json:"bytes,omitempty"`
}

// RetentionOf reads the source's configs. It normalizes them, which bounds the size of a link.
func RetentionOf(configs map[string]string) Retention {
	limit := func(name string) string {
		n, err := strconv.ParseInt(strings.TrimSpace(configs[name]), 10, 64)
		if err != nil {
			return ""
		}
		return strconv.FormatInt(max(n, -1), 10)
	}
	policies := slices.DeleteFunc([]string{"compact", "delete"}, func(policy string) bool {
		return !slices.Contains(topicconfig.SplitList(configs[topicconfig.CleanupPolicy]), policy)
	})
	return Retention{Policy: strings.Join(policies, ","), Ms: limit(topicconfig.RetentionMs), Bytes: limit(topicconfig.RetentionBytes)}
}

// Unlimited returns the retention of a copy that deletes old records although its source only compacts, or nil. The source
// ignores its own limits, so they must not apply. A tiered copy is such a case, because it cannot be compacted.
func (r Retention) Unlimited(topic topicconfig.Set) map[string]string {
	if values, _ := (topicconfig.Defaults{}).Values(topic); r.Policy != "compact" || !values.Delete { // An invalid value counts as unset.
		return nil
	}
	return map[string]string{topicconfig.RetentionMs: "-1", topicconfig.RetentionBytes: "-1"}
}

// SourceConfigs returns the configs with which a topic keeps what its source keeps. There are none until the topic has
// taken the source's configs.
func (l Link) SourceConfigs(topic topicconfig.Set) map[string]string {
	r := l.Retention
	configs := map[string]string{topicconfig.RetentionMs: r.Ms, topicconfig.RetentionBytes: r.Bytes}
	maps.Copy(configs, r.Unlimited(topic))
	if tiered := (topicconfig.Defaults{}).Tiered(topic); !tiered && r.Policy != "" {
		configs[topicconfig.CleanupPolicy] = r.Policy
		if l.Compaction.Enabled {
			configs[topicconfig.DeleteRetentionMs] = strconv.FormatInt(l.Compaction.DeleteRetentionMs, 10)
			configs[topicconfig.MinCompactionLagMs] = strconv.FormatInt(l.Compaction.MinLagMs, 10)
		}
	}
	maps.DeleteFunc(configs, func(_, value string) bool { return value == "" })
	return configs
}
