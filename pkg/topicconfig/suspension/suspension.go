// Package suspension pauses cleanup.policy=compact, for a topic or for the cluster's default. The operator does that while
// it holds a policy that a manifest omits. A topic with a suspended policy is not compacted, and accepts records without a key.
//
// A suspension is stored in the 2 compaction lags, which it raises by 7e18 ms. The policy stays, because clients such as
// Kafka Connect check it. The original lags can be recovered, and a Mirror or a restore that does not know
// this encoding sees, after Flatten, a lag that never passes.
//
// A held cleanup.policy=delete is suspended in the same way, in retention.ms and retention.bytes.
//
// For example, min.compaction.lag.ms=60000 becomes 7000000000000060000, and an unset max.compaction.lag.ms becomes 8e18.
package suspension

import (
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	// offset is added to a lag that is below limit. Any other is too long to pass.
	offset, limit int64 = 7e18, 1e18
	// unsetMin and unsetMax stand for lags that are not set. They enclose the others, so the minimum never exceeds the maximum.
	unsetMin, unsetMax = offset - 1, offset + limit
)

// Lags names the 2 configs that store a suspension.
type Lags struct{ min, max string }

// The lags of a topic, and those among the cluster-wide broker configs.
var (
	Topic   = Lags{topicconfig.MinCompactionLagMs, topicconfig.MaxCompactionLagMs}
	Cluster = Lags{"log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"}
)

// Suspend returns the values that suspend the policy of configs. There are none if the minimum lag cannot pass anyway.
func (l Lags) Suspend(configs topicconfig.Get) map[string]string {
	lowest, highest := unsetMin, unsetMax
	if lag, set := millis(configs, l.min); lag >= limit {
		return nil
	} else if set {
		lowest = offset + lag
	}
	if lag, set := millis(configs, l.max); lag >= limit {
		highest = max(lag, unsetMax)
	} else if set {
		highest = max(offset+lag, lowest)
	}
	return map[string]string{l.min: strconv.FormatInt(lowest, 10), l.max: strconv.FormatInt(highest, 10)}
}

// Resume returns configs as they were before a suspension, if they have one.
func (l Lags) Resume(configs topicconfig.Get) topicconfig.Get { return resume(configs, l.min, l.max) }

// SuspendRetention returns the value that lifts a topic's retention.ms or retention.bytes, which must not be -1.
func SuspendRetention(configs topicconfig.Get, name string) string {
	value, set := millis(configs, name)
	switch {
	case !set:
		value = unsetMin
	case value < limit:
		value += offset
	}
	return strconv.FormatInt(value, 10)
}

// ResumeRetention returns a topic's configs as they were before SuspendRetention.
func ResumeRetention(configs topicconfig.Get) topicconfig.Get {
	return resume(configs, topicconfig.RetentionMs, topicconfig.RetentionBytes)
}

func resume(configs topicconfig.Get, names ...string) topicconfig.Get {
	if configs == nil {
		return nil
	}
	return func(name string) (string, bool) {
		if !slices.Contains(names, name) {
			return configs(name)
		}
		switch lag, _ := millis(configs, name); {
		case lag == unsetMin || lag == unsetMax:
			return "", false
		case unsetMin < lag && lag < unsetMax:
			return strconv.FormatInt(lag-offset, 10), true
		}
		return configs(name)
	}
}

func (l Lags) suspended(configs topicconfig.Get) bool {
	lag, _ := millis(configs, l.min)
	return raised(lag)
}

func raised(value int64) bool { return unsetMin <= value && value < unsetMax }

// Flatten turns a suspension of the cluster into one of the topic. It applies to the topics that inherit the cluster's policy,
// whatever their own lags are, and to no others. The result means the same to a reader that does not know this encoding.
func Flatten(set topicconfig.Set) topicconfig.Set {
	if !Cluster.suspended(set.Cluster) {
		return set
	}
	set = ResumeCluster(set)
	stored := set.Topic
	if stored == nil {
		stored = topicconfig.From(nil)
	}
	if _, own := stored(topicconfig.CleanupPolicy); own {
		return set
	}
	effective := map[string]string{}
	for name, synonym := range map[string]string{Topic.min: Cluster.min, Topic.max: Cluster.max} {
		if lag, own := Topic.Resume(stored)(name); own {
			effective[name] = lag
		} else if lag, inherited := set.Cluster(synonym); inherited {
			effective[name] = lag
		}
	}
	lags := Topic.Suspend(topicconfig.From(effective))
	set.Topic = func(name string) (string, bool) {
		if lag, found := lags[name]; found {
			return lag, true
		}
		return stored(name)
	}
	return set
}

// ResumeCluster returns a set without a suspension of the cluster, whose lags would contradict valid ones of a topic.
func ResumeCluster(set topicconfig.Set) topicconfig.Set {
	set.Cluster = Cluster.Resume(set.Cluster)
	return set
}

// Values is defaults.Values with the effect of a suspension.
func Values(defaults topicconfig.Defaults, set topicconfig.Set) (topicconfig.Values, error) {
	set = Flatten(set)
	suspended := Topic.suspended(set.Topic)
	set.Topic = Topic.Resume(set.Topic)
	values, err := defaults.Values(set)
	values.Compact = values.Compact && !suspended
	for _, retention := range []*int64{&values.RetentionMs, &values.RetentionBytes} {
		if raised(*retention) {
			*retention = -1
		}
	}
	return values, err
}

// millis treats an invalid value as unset.
func millis(configs topicconfig.Get, name string) (ms int64, set bool) {
	if configs == nil {
		return 0, false
	}
	value, _ := configs(name)
	ms, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if err != nil || ms < 0 {
		return 0, false
	}
	return ms, true
}
