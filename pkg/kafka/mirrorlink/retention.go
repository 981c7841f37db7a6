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

// Configs returns those with which a copy keeps what the source keeps. A tiered copy cannot be compacted, so it keeps
// everything if the source only compacts.
func (r Retention) Configs(tiered bool) map[string]string {
	if tiered && r.Policy == "compact" {
		return map[string]string{topicconfig.RetentionMs: "-1", topicconfig.RetentionBytes: "-1"}
	}
	configs := map[string]string{topicconfig.RetentionMs: r.Ms, topicconfig.RetentionBytes: r.Bytes}
	if !tiered {
		configs[topicconfig.CleanupPolicy] = r.Policy
	}
	maps.DeleteFunc(configs, func(_, value string) bool { return value == "" })
	return configs
}

// SourceConfigs returns Retention.Configs for a topic, with the source's settings for compaction. There are none until the
// topic has taken the source's configs.
func (l Link) SourceConfigs(topic topicconfig.Set) map[string]string {
	tiered := topicconfig.Defaults{}.Tiered(topic)
	configs := l.Retention.Configs(tiered)
	if l.Retention != (Retention{}) && l.Compaction.Enabled && !tiered {
		configs[topicconfig.DeleteRetentionMs] = strconv.FormatInt(l.Compaction.DeleteRetentionMs, 10)
		configs[topicconfig.MinCompactionLagMs] = strconv.FormatInt(l.Compaction.MinLagMs, 10)
	}
	return configs
}
