package brokerconfig

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// The configs of a group resource (KIP-848).
const (
	groupSession   = "consumer.session.timeout.ms"
	groupHeartbeat = "consumer.heartbeat.interval.ms"
)

// MaxGroupNameBytes is the limit on group ids.
const MaxGroupNameBytes = 1024

// maxGroupValueBytes keeps padding out of a value, so that GroupBaseBytes need not depend on it.
const maxGroupValueBytes = 16

// GroupBytes is the memory that the configs of a group take in a metadata image.
func GroupBytes(group string, config metadata.Config) (bytes int64) {
	if config.Len() == 0 {
		return 0
	}
	for name, value := range config.All() {
		bytes += GroupConfigBytes(name, value)
	}
	return GroupBaseBytes(group) + bytes
}

// GroupBaseBytes is the part of GroupBytes that every group with configs has. It includes the 2 of consumer groups.
func GroupBaseBytes(group string) int64 { return 352 + int64(len(group)) }

// GroupConfigBytes is what one config adds to GroupBaseBytes.
func GroupConfigBytes(name, value string) int64 {
	if name == groupSession || name == groupHeartbeat {
		return 0
	}
	const overhead = 64 // 2 string headers, and the rounding of 3 allocations
	return overhead + int64(len(name)+len(value))
}

// GroupBudget is the limit on the GroupBytes of all groups, given that on the other configs. It is separate, so that a client
// that may configure only its groups cannot use up the room for topics.
func GroupBudget(maxConfigBytes int64) int64 { return maxConfigBytes / 4 }

// groupConfig is a config of one group, with the cluster's configs for its default and its bounds.
type groupConfig struct{ name, byDefault, min, max string }

var (
	sessionConfig   = groupConfig{groupSession, consumerSession, minConsumerSession, maxConsumerSession}
	heartbeatConfig = groupConfig{groupHeartbeat, consumerHeartbeat, minConsumerHeartbeat, maxConsumerHeartbeat}
	groupConfigs    = []groupConfig{
		heartbeatConfig, sessionConfig,
		shareAssignment, shareDeliveries, shareHeartbeat, shareWindow, shareLock, shareSession,
	}
)

// Groups reads the group coordinator's settings from the cluster default.
type Groups struct {
	Cluster topicconfig.Get
	// image has the tenants' prefixes. It may be nil.
	image *metadata.Image
}

// GroupsIn returns the settings in an image.
func GroupsIn(image *metadata.Image) Groups {
	return Groups{image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get, image}
}

// IsGroupSetting reports whether a broker config belongs to the group coordinator.
func IsGroupSetting(name string) bool {
	return settings[name].scope == groupScope
}

// AppliesToGroups reports whether a broker config is a default or a bound of the configs of a group.
func AppliesToGroups(name string) bool {
	return name == deadLetterPrefix ||
		slices.ContainsFunc(groupConfigs, func(c groupConfig) bool { return name == c.byDefault || name == c.min || name == c.max })
}

func (g Groups) number(name string) int64 { return number(name, g.Cluster) }

// GroupTiming is group.Timing.
type GroupTiming struct {
	MinSessionTimeout, MaxSessionTimeout    time.Duration
	InitialRebalanceDelay                   time.Duration
	SessionTimeout, HeartbeatInterval       time.Duration
	OffsetRetention, RetentionCheckInterval time.Duration
}

// Timing returns the durations of a group without configs.
func (g Groups) Timing() GroupTiming {
	ms := func(name string) time.Duration { return time.Duration(g.number(name)) * time.Millisecond }
	return GroupTiming{
		MinSessionTimeout: ms(minClassicSession), MaxSessionTimeout: ms(maxClassicSession), InitialRebalanceDelay: ms(initialRebalanceDelay),
		SessionTimeout: ms(consumerSession), HeartbeatInterval: ms(consumerHeartbeat), RetentionCheckInterval: ms(offsetsRetentionCheck),
		// The largest value, which is the usual way to keep offsets forever, overflows a Duration.
		OffsetRetention: time.Duration(min(g.number(OffsetsRetention), math.MaxInt64/int64(time.Minute))) * time.Minute,
	}
}

// Session returns the session timeout and the heartbeat interval of a group with the configs own. The cluster's settings
// may have changed since those were validated, so they are limited to the current bounds and to each other.
func (g Groups) Session(own topicconfig.Get) (timeout, heartbeat time.Duration) {
	return g.session(sessionConfig, heartbeatConfig, own)
}

func (g Groups) session(session, interval groupConfig, own topicconfig.Get) (timeout, heartbeat time.Duration) {
	timeoutMs, heartbeatMs := g.bounded(session, own), g.bounded(interval, own)
	if heartbeatMs >= timeoutMs {
		heartbeatMs = max(timeoutMs/3, 1)
	}
	return time.Duration(timeoutMs) * time.Millisecond, time.Duration(heartbeatMs) * time.Millisecond
}

func (g Groups) bounded(c groupConfig, own topicconfig.Get) int64 {
	value, _ := own(c.name)
	if n, ok := parseNumber(value); ok {
		return max(g.number(c.min), min(n, g.number(c.max)))
	}
	return g.number(c.byDefault)
}

// Validate checks that the cluster's settings fit each other.
func (g Groups) Validate() error {
	ascending := [][2]string{{minClassicSession, maxClassicSession}}
	for _, c := range groupConfigs {
		ascending = append(ascending, [2]string{c.min, c.byDefault}, [2]string{c.byDefault, c.max})
	}
	for _, pair := range ascending {
		if low, high := g.number(pair[0]), g.number(pair[1]); low > high {
			return fmt.Errorf("%s (%d) must not exceed %s (%d); change both together", pair[0], low, pair[1], high)
		}
	}
	for _, pair := range heartbeats {
		interval, timeout := pair[0].byDefault, pair[1].byDefault
		if err := checkHeartbeat(interval, g.number(interval), timeout, g.number(timeout)); err != nil {
			return err
		}
	}
	return nil
}

// ValidateGroupConfig checks one config of a group.
func (g Groups) ValidateGroupConfig(name, value string) error {
	var names []string
	for _, c := range textConfigs {
		if c.name == name {
			return c.validate(g, value)
		}
		names = append(names, c.name)
	}
	for _, c := range groupConfigs {
		if c.name != name {
			names = append(names, c.name)
			continue
		}
		if len(value) > maxGroupValueBytes {
			return fmt.Errorf("invalid value %.64q for configuration %s: must be at most %d bytes long", value, name, maxGroupValueBytes)
		}
		t := intFrom(g.number(c.min))
		t.max = g.number(c.max)
		if err := t.check(name, value); err != nil {
			return fmt.Errorf("%w; the broker configs %s and %s set that range", err, c.min, c.max)
		}
		return nil
	}
	slices.Sort(names)
	return fmt.Errorf("unknown group config name: %.128q; supported configs: %s", name, strings.Join(names, ", "))
}

// ValidateGroup checks that the configs of a group fit each other.
func (g Groups) ValidateGroup(own topicconfig.Get) error {
	for _, pair := range heartbeats {
		if err := checkHeartbeat(pair[0].name, g.bounded(pair[0], own), pair[1].name, g.bounded(pair[1], own)); err != nil {
			return err
		}
	}
	return nil
}

// heartbeats pairs each heartbeat interval with its session timeout.
var heartbeats = [][2]groupConfig{{heartbeatConfig, sessionConfig}, {shareHeartbeat, shareSession}}

func checkHeartbeat(intervalName string, interval int64, timeoutName string, timeout int64) error {
	if interval >= timeout {
		return fmt.Errorf("%s (%d) must be less than %s (%d)", intervalName, interval, timeoutName, timeout)
	}
	return nil
}
