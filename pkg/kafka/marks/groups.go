package marks

import (
	"encoding/json"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// GroupsResource is the name of the resource of type metadata.ResourceBroker.
const GroupsResource = "highwater.groups"

// SpecifiedConfigs returns the configs that a User has specified for a group, among those that a Mirror copies.
func SpecifiedConfigs(image *metadata.Image, group string) (configs map[string]string) {
	if text, found := image.Config(metadata.ResourceBroker, GroupsResource).Get(group); found {
		_ = json.Unmarshal([]byte(text), &configs) // The next request replaces an invalid mark.
	}
	return configs
}

// SpecifyRequest returns the request that records a group's SpecifiedConfigs, or nil if it would change nothing.
func SpecifyRequest(image *metadata.Image, group string, configs map[string]string) *kmsg.IncrementalAlterConfigsRequest {
	if maps.Equal(configs, SpecifiedConfigs(image, group)) {
		return nil
	}
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: group, Op: kmsg.IncrementalAlterConfigOpDelete}
	if len(configs) > 0 {
		text, _ := json.Marshal(configs) // Strings always encode.
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpSet, new(string(text))
	}
	return Request(GroupsResource, change)
}
