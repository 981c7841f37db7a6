package brokerconfig

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// DeadLetterTopic is the group config that names a share group's dead-letter topic.
const DeadLetterTopic = "errors.deadletterqueue.topic.name"

const (
	shareMaxSize     = "group.share.max.size"
	shareMaxSessions = "group.share.max.share.sessions"
	deadLetterPrefix = "errors.deadletterqueue.topic.name.prefix"

	defaultDeadLetterPrefix = "dlq."

	shareReset     = "share.auto.offset.reset"
	shareIsolation = "share.isolation.level"
	shareRenew     = "share.renew.acknowledge.enable"
	deadLetterCopy = "errors.deadletterqueue.copy.record.enable"
)

// The numeric configs of a share group.
var (
	shareSession    = shareConfig("session.timeout.ms")
	shareHeartbeat  = shareConfig("heartbeat.interval.ms")
	shareLock       = shareConfig("record.lock.duration.ms")
	shareAssignment = shareConfig("assignment.interval.ms")
	shareDeliveries = shareConfig("delivery.count.limit")
	shareWindow     = shareConfig("partition.max.record.locks")
)

func shareConfig(suffix string) groupConfig {
	return groupConfig{"share." + suffix, "group.share." + suffix, "group.share.min." + suffix, "group.share.max." + suffix}
}

// withShareSettings adds the broker configs of share groups to the others.
func withShareSettings(all map[string]setting) map[string]setting {
	between := func(least, most int64) valueType { return valueType{kmsg.ConfigTypeInt, least, most} }
	bounded := func(c groupConfig, t valueType, least, byDefault, most int64, doc string) {
		all[c.byDefault] = setting{t, groupScope, byDefault, doc}
		all[c.min] = setting{t, groupScope, least, "The lowest " + c.name + " of a group."}
		all[c.max] = setting{t, groupScope, most, "The highest " + c.name + " of a group."}
	}
	bounded(shareSession, intFrom(1), 45_000, 45_000, 60_000, "The session timeout of a share group's members.")
	bounded(shareHeartbeat, intFrom(1), 5000, 5000, 15_000, "The heartbeat interval of a share group's members.")
	bounded(shareLock, between(1000, 3_600_000), 15_000, 30_000, 60_000,
		"How long a member has to acknowledge or renew a record.")
	bounded(shareAssignment, intFrom(0), 0, 1000, 15_000, "Has no effect: assignments are never delayed.")
	bounded(shareDeliveries, between(2, share.MaxDeliveries), 2, 5, 10, "How often a record is delivered at most.")
	bounded(shareWindow, between(100, share.MaxWindow), 100, 2000, 4000,
		"The distance from a partition's first unfinished record to the last one that is delivered.")
	all[shareMaxSize] = setting{between(1, 1000), groupScope, 200, "The most members of a share group."}
	all[shareMaxSessions] = setting{intFrom(1), groupScope, 2000, "The most share sessions on a broker."}
	all[deadLetterPrefix] = setting{text, hiddenScope, 0,
		"The prefix that the name of a dead-letter topic needs. Only the cluster's value counts."}
	return all
}

// textConfig is a config of one group that has no counterpart in the cluster's.
type textConfig struct {
	name, byDefault, doc string
	kind                 kmsg.ConfigType
	check                func(g Groups, value string) error
}

var textConfigs = []textConfig{
	{
		shareReset, "latest", "Where a share group starts in a topic that is new to it.", kmsg.ConfigTypeString,
		func(_ Groups, value string) error { _, err := parseReset(value); return err },
	},
	{
		shareIsolation, "read_uncommitted", "Whether a share group receives only committed records.",
		kmsg.ConfigTypeString, oneOf("read_uncommitted", "read_committed"),
	},
	{shareRenew, "true", "Whether members may renew their locks.", kmsg.ConfigTypeBoolean, oneOf("true", "false")},
	{
		DeadLetterTopic, "", "The topic that receives rejected and exhausted records.", kmsg.ConfigTypeString,
		Groups.checkDeadLetterTopic,
	},
	{
		deadLetterCopy, "false", "Whether a dead letter has the key and value of its record.", kmsg.ConfigTypeBoolean,
		oneOf("true", "false"),
	},
}

// maxTextBytes is the longest name of a topic.
const maxTextBytes = 249

func (c textConfig) validate(g Groups, value string) error {
	err := fmt.Errorf("must be at most %d bytes long", maxTextBytes)
	if len(value) <= maxTextBytes {
		err = c.check(g, strings.TrimSpace(value))
	}
	if err != nil {
		return fmt.Errorf("invalid value %.64q for configuration %s: %w", value, c.name, err)
	}
	return nil
}

func oneOf(values ...string) func(Groups, string) error {
	return func(_ Groups, value string) error {
		if !slices.Contains(values, strings.ToLower(value)) {
			return errors.New("must be " + strings.Join(values, " or "))
		}
		return nil
	}
}

func (g Groups) checkDeadLetterTopic(name string) error {
	prefix, set := stored(deadLetterPrefix, g.Cluster)
	if !set {
		prefix = defaultDeadLetterPrefix
	}
	switch {
	case name == "":
		return nil
	case !strings.HasPrefix(name, prefix) && !strings.HasPrefix(tenantlimit.TrimPrefix(g.image, name), prefix):
		return fmt.Errorf("must start with %q, which the broker config %s sets; a tenant's prefix may precede that", prefix, deadLetterPrefix)
	case strings.HasPrefix(name, "__"):
		return errors.New("must not start with __")
	}
	return topicname.Check(name)
}

// isoDuration matches the durations of ISO 8601 that Kafka accepts, without signs.
var isoDuration = regexp.MustCompile(`^p(?:(\d+)d)?(?:t(?:(\d+)h)?(?:(\d+)m)?(?:(\d+(?:\.\d+)?)s)?)?$`)

func parseReset(value string) (share.Reset, error) {
	value = strings.ToLower(value)
	duration, byDuration := strings.CutPrefix(value, "by_duration:")
	parts := isoDuration.FindStringSubmatch(duration)
	switch {
	case value == "latest":
		return share.Latest, nil
	case value == "earliest":
		return share.Earliest, nil
	case !byDuration || parts == nil || strings.HasSuffix(duration, "p") || strings.HasSuffix(duration, "t"):
		return share.Latest, errors.New("must be latest, earliest, or by_duration: and a duration such as P1DT12H")
	}
	var seconds float64
	for i, unit := range []float64{86_400, 3600, 60, 1} {
		n, _ := strconv.ParseFloat(parts[i+1], 64) // an absent part is 0
		seconds += n * unit
	}
	const century = 100 * 365 * 86_400
	return share.Reset(min(seconds, century) * float64(time.Second)), nil
}

// MaxShareSessions returns the limit on the share sessions of a broker.
func (g Groups) MaxShareSessions() int { return int(g.number(shareMaxSessions)) }

// ShareGroup returns the config of a share group in an image.
func ShareGroup(image *metadata.Image, id string) share.Config {
	return GroupsIn(image).Share(image.Config(metadata.ResourceGroup, id).Get)
}

// Share returns the config of a share group with the configs own.
func (g Groups) Share(own topicconfig.Get) share.Config {
	value := func(name string) string { v, _ := own(name); return strings.TrimSpace(v) }
	c := share.Config{
		MaxMembers:      int(g.number(shareMaxSize)),
		LockDuration:    time.Duration(g.bounded(shareLock, own)) * time.Millisecond,
		DeliveryLimit:   int(g.bounded(shareDeliveries, own)),
		Window:          int(g.bounded(shareWindow, own)),
		Renew:           !strings.EqualFold(value(shareRenew), "false"),
		ReadCommitted:   strings.EqualFold(value(shareIsolation), "read_committed"),
		DeadLetterTopic: value(DeadLetterTopic),
		CopyRecord:      topicconfig.IsTrue(value(deadLetterCopy)),
	}
	c.SessionTimeout, c.HeartbeatInterval = g.session(shareSession, shareHeartbeat, own)
	c.Reset, _ = parseReset(cmp.Or(value(shareReset), "latest")) // validated when it was set
	return c
}

// ShareLockDuration returns only that field of ShareGroup.
func ShareLockDuration(image *metadata.Image, id string) time.Duration {
	return time.Duration(GroupsIn(image).bounded(shareLock, image.Config(metadata.ResourceGroup, id).Get)) * time.Millisecond
}
