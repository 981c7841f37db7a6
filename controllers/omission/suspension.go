package omission

import (
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// century is the time, in milliseconds, by which a hold delays compaction.
const century int64 = 100 * 365 * 24 * 60 * 60 * 1000

// delays names the 2 configs through which a hold suspends compaction. It sets both to a century plus the original minimum
// lag, so the committed configs still record that lag. No manifest is expected to have such a pair.
type delays struct{ minLag, maxLag string }

var (
	topicDelays   = delays{topicconfig.MinCompactionLagMs, topicconfig.MaxCompactionLagMs}
	defaultDelays = delays{"log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"}
)

// suspend returns the configs that suspend compaction. There are none if the lag is at least a century already.
func (d delays) suspend(configs topicconfig.Get) map[string]string {
	lag := millis(configs, d.minLag)
	if lag >= century {
		return nil
	}
	value := strconv.FormatInt(century+lag, 10)
	return map[string]string{d.minLag: value, d.maxLag: value}
}

// suspended names the configs that suspend has set, if any.
func (d delays) suspended(configs topicconfig.Get) []string {
	if lag := millis(configs, d.minLag); lag < century || lag >= 2*century || lag != millis(configs, d.maxLag) {
		return nil
	}
	return []string{d.maxLag, d.minLag}
}

// resume returns the configs with their original minimum lag, and without a suspended maximum.
func (d delays) resume(configs topicconfig.Get) topicconfig.Get {
	names := d.suspended(configs)
	if names == nil {
		return configs
	}
	return overlay(configs, map[string]string{d.minLag: strconv.FormatInt(millis(configs, d.minLag)-century, 10)}, names)
}

// millis is 0 for a config that is unset or invalid.
func millis(configs topicconfig.Get, name string) int64 {
	value, _ := configs(name)
	ms, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	return ms
}
