package kafkaspec

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
)

const (
	// NoLimit is Kafka's value for a limit that is off.
	NoLimit = "9223372036854775807"

	timestampDifference = "log.message.timestamp.difference.max.ms"
	timestampAfter      = "log.message.timestamp.after.max.ms"
	timestampBefore     = "log.message.timestamp.before.max.ms"
)

// ImpliedConfig returns the broker configs that Highwater needs, on top of config, to behave as that version of Kafka
// does. caveat is a warning if the result may be incomplete.
func ImpliedConfig(version string, config map[string]string) (implied map[string]string, caveat string) {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		major, minor = 4, 0
		if config[timestampDifference] != "" {
			major, minor = 3, 9
		}
		caveat = fmt.Sprintf("assumed the defaults of Kafka %d.%d; set spec.kafka.version, because only Kafka 4 "+
			"rejects timestamps more than 1 hour ahead by default", major, minor)
	}
	before := func(release ...int) bool { return slices.Compare([]int{major, minor}, release) < 0 }
	implied = map[string]string{brokerconfig.AutoCreateTopics: "true"}
	if before(2, 4) {
		caveat = "assumed the defaults of Kafka 2.4, the oldest that are known; compare them with your version's"
	}
	if before(2, 5) {
		implied[brokerconfig.ReplicaLagTimeMax], implied["message.max.bytes"] = "10000", "1000012"
	}
	if before(3, 4) { // KIP-854 separated the two.
		implied[brokerconfig.ProducerIDExpiration] = cmp.Or(config[brokerconfig.TransactionalIDExpiration], "604800000")
	}
	for name := range config {
		delete(implied, name)
	}
	if before(4, 0) {
		for name, ours := range map[string]string{timestampAfter: "", timestampBefore: NoLimit} {
			if limit := TimestampLimit(config[name], config[timestampDifference]); limit != cmp.Or(config[name], ours) {
				implied[name] = limit
			}
		}
	}
	return implied, caveat
}

// TimestampLimit returns the limit that Kafka 3 applies in one direction: that direction's own, unless it is off, and
// otherwise the older one for both directions (KIP-937). An unset config is "".
func TimestampLimit(own, difference string) string {
	if own != "" && own != NoLimit {
		return own
	}
	return cmp.Or(difference, NoLimit)
}
