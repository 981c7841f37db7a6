package coordinatortopic

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const noLimit = "9223372036854775807"

// implied has the configs that every coordinator's topic has without storing them, because a default that suits other
// topics can break it.
var implied = map[string]string{
	// A write can wait for its predecessor, and the clock can step meanwhile.
	topicconfig.MessageTimestampBeforeMaxMs: noLimit,
	topicconfig.MessageTimestampAfterMaxMs:  noLimit,
	// A coordinator that has loaded a record must still find its tombstone.
	topicconfig.DeleteRetentionMs: "86400000",
	// A failover reads everything that is not compacted yet.
	topicconfig.MinCompactionLagMs: "0",
}

// pinned returns the value that replaces the defaults of a config, or "".
func (d *Descriptor) pinned(name string) string { return cmp.Or(d.Configs[name], implied[name]) }

// CheckConfig returns an error if a config of the topic would make its coordinator lose state or fail to write.
func (d *Descriptor) CheckConfig(name, value string) error {
	if !d.Served() {
		return nil
	}
	switch name {
	case topicconfig.CleanupPolicy:
		if !slices.Equal(slices.Compact(topicconfig.SplitList(value)), []string{"compact"}) {
			return fmt.Errorf("%s of the internal topic %s must be compact, because retention would delete live %s",
				name, d.Topic, d.Contents)
		}
	case topicconfig.MaxMessageBytes, topicconfig.MessageTimestampBeforeMaxMs, topicconfig.MessageTimestampAfterMaxMs:
		if number(value) < number(d.pinned(name)) {
			return fmt.Errorf("%s of the internal topic %s must not be below %s, because its coordinator's writes could fail",
				name, d.Topic, d.pinned(name))
		}
	}
	return nil
}

// number returns 0 for text that is not a number.
func number(value string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	return n
}

// Protect returns the sources of the topic's effective configs. A pinned value replaces the defaults of the broker and
// the cluster, and any value of the topic that CheckConfig rejects, which Kafka or an earlier release may have stored.
func (d *Descriptor) Protect(set topicconfig.Set) topicconfig.Set {
	if !d.Served() {
		return set
	}
	own := set.Topic
	set.Topic = func(name string) (string, bool) {
		if value, ok := own(name); ok && d.CheckConfig(name, value) == nil {
			return value, true
		}
		value := d.pinned(name)
		return value, value != ""
	}
	return set
}
