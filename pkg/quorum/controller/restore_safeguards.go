package controller

import (
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// safeguardsOf returns the configs that a topic sets itself, and whose omission can lose later writes.
func safeguardsOf(image *metadata.Image, topic string) map[string]string {
	own := topicconfig.Set{Topic: topicconfig.In(image, topic).Topic}
	v, _ := topicconfig.Defaults{}.Values(own) // An invalid value counts as unset.
	configs := map[string]string{
		topicconfig.MinInsyncReplicas:           strconv.Itoa(int(v.MinInsyncReplicas)),
		topicconfig.FlushMessages:               strconv.FormatInt(v.FlushMessages, 10),
		topicconfig.FlushMs:                     strconv.FormatInt(v.FlushMs, 10),
		topicconfig.UncleanLeaderElectionEnable: strconv.FormatBool(v.UncleanLeaderElection),
	}
	if v.LogAppendTime {
		configs[topicconfig.MessageTimestampType] = "LogAppendTime"
	}
	maps.DeleteFunc(configs, func(name, _ string) bool {
		_, set := own.Topic(name)
		return !set
	})
	return configs
}

// restoredConfigs returns the configs of a request, and those of its source's safeguards that it omits and that protect
// more than the defaults. The operator then holds these like any omitted config, until the spec has an explicit value.
func (t *tx) restoredConfigs(request marks.TopicRestore, safeguards map[string]string) (configs []kmsg.CreateTopicsRequestTopicConfig) {
	values := func(own map[string]string) topicconfig.Values {
		set := topicconfig.In(t.state().image, request.Name)
		set.Topic = topicconfig.From(own)
		v, _ := t.c.cfg.TopicDefaults.Values(set) // The creation rejects an invalid value.
		return v
	}
	had, gets := values(safeguards), values(request.Configs)
	weaker := map[string]bool{
		topicconfig.MinInsyncReplicas:           gets.MinInsyncReplicas < min(had.MinInsyncReplicas, int32(request.ReplicationFactor)),
		topicconfig.FlushMessages:               gets.FlushMessages > had.FlushMessages,
		topicconfig.FlushMs:                     gets.FlushMessages > 1 && gets.FlushMs > had.FlushMs,
		topicconfig.UncleanLeaderElectionEnable: gets.UncleanLeaderElection && !had.UncleanLeaderElection,
		topicconfig.MessageTimestampType:        !gets.LogAppendTime && gets.Delete && gets.RetentionMs >= 0,
	}
	all := map[string]string{}
	for name, value := range safeguards {
		if weaker[name] {
			all[name] = value
		}
	}
	maps.Copy(all, request.Configs)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		configs = append(configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(all[name])})
	}
	return configs
}
