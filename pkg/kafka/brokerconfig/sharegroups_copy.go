package brokerconfig

import (
	"cmp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// DeliveryConfigs returns the group configs that decide which records a share group receives, how often, and what
// becomes of those that fail.
func DeliveryConfigs() []string {
	return []string{
		shareIsolation, shareReset, shareRenew, shareDeliveries.name, shareLock.name, shareWindow.name, DeadLetterTopic, deadLetterCopy,
	}
}

// DeliveryChanges returns the DeliveryConfigs to set so that a share group behaves as in another cluster, which has
// described them. A value that a User has specified stays, and so does any config of its own that the group only inherits
// there. The error describes the first value that is invalid here; the others are still returned.
func DeliveryChanges(image *metadata.Image, group string, source []Entry) (changes map[string]string, invalid error) {
	changes = map[string]string{}
	specified, committed := marks.SpecifiedConfigs(image, group), image.Config(metadata.ResourceGroup, group)
	for _, own := range (Query{Names: DeliveryConfigs()}).Group(image, group) {
		wanted, isSpecified := specified[own.Name]
		if value, isSet := committed.Get(own.Name); isSpecified && isSet && value == wanted {
			continue
		}
		for _, theirs := range source {
			inherited := theirs.Source != kmsg.ConfigSourceGroupConfig
			if theirs.Name != own.Name || theirs.Value == nil || inherited && own.Source == kmsg.ConfigSourceGroupConfig {
				continue
			}
			value := strings.TrimSpace(*theirs.Value)
			if value == *own.Value {
				continue
			}
			if err := GroupsIn(image).ValidateGroupConfig(own.Name, value); err != nil {
				invalid = cmp.Or(invalid, err)
				continue
			}
			changes[own.Name] = value
		}
	}
	return changes, invalid
}
