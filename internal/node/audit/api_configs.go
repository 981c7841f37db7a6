package audit

import (
	"cmp"
	"regexp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/reserved"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// The APIs that change configs.
var (
	AlterConfigs            = describedBy(alterConfigs)
	IncrementalAlterConfigs = describedBy(incrementalAlterConfigs)
)

// secretConfig matches the configs that hold secrets in Kafka. The controller rejects them, but a request whose outcome is
// unknown may not have been validated.
var secretConfig = regexp.MustCompile(`(?i)password|secret|jaas|token|credential|\.key$`)

// setting adds the detail of a config or a quota. A nil value is a deletion.
func (c *change) setting(name, operator string, value *string) {
	switch {
	case value == nil:
		c.detail("%s deleted", name)
	case secretConfig.MatchString(name):
		c.detail("%s%s(hidden)", name, operator)
	default:
		c.detail("%s%s%s", name, operator, *value)
	}
}

// alteration is an entry of a request for a resource's configs.
type alteration struct {
	of             *change
	name, operator string
	value          *string
}

// addSettings puts last the deletions of anything but a topic config. The controller accepts any name for them, so they
// could otherwise use up the request's details.
func addSettings(alterations []alteration) {
	for _, last := range []bool{false, true} {
		for _, a := range alterations {
			if _, known := topicconfig.Lookup(a.name); last == (a.value == nil && !known) {
				a.of.setting(a.name, a.operator, a.value)
			}
		}
	}
}

func configured(kind kmsg.ConfigResourceType, name string) resource {
	switch kind {
	case kmsg.ConfigResourceTypeGroupConfig:
		return group(name)
	case kmsg.ConfigResourceTypeBroker:
		name = cmp.Or(name, "(default)")
	}
	return resource{kind.String(), name}
}

func alterConfigs(req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse, c *changes) {
	if req.ValidateOnly {
		return
	}
	for _, r := range resp.Resources {
		c.add(configured(r.ResourceType, r.ResourceName), r.ErrorCode)
	}
	var alterations []alteration
	for _, r := range req.Resources {
		altered := c.of(configured(r.ResourceType, r.ResourceName))
		for _, config := range r.Configs {
			alterations = append(alterations, alteration{altered, config.Name, "=", config.Value})
		}
	}
	addSettings(alterations)
}

func incrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse, c *changes) {
	if req.ValidateOnly {
		return
	}
	internal := map[resource]bool{} // Highwater's own state, such as a backup's progress, which no client can alter
	for _, r := range req.Resources {
		if _, altered := reserved.AlteredBy(&r); altered {
			internal[configured(r.ResourceType, r.ResourceName)] = true
		}
	}
	for _, r := range resp.Resources {
		if on := configured(r.ResourceType, r.ResourceName); !internal[on] {
			c.add(on, r.ErrorCode)
		} else if r.ResourceName == marks.BackupResource {
			addRestores(req, r.ErrorCode, c)
		}
	}
	var alterations []alteration
	for _, r := range req.Resources {
		altered := c.of(configured(r.ResourceType, r.ResourceName))
		for _, config := range r.Configs {
			a := alteration{altered, config.Name, "=", config.Value}
			switch config.Op {
			case kmsg.IncrementalAlterConfigOpSet:
			case kmsg.IncrementalAlterConfigOpDelete:
				a.value = nil
			case kmsg.IncrementalAlterConfigOpAppend:
				a.operator = "+="
			case kmsg.IncrementalAlterConfigOpSubtract:
				a.operator = "-="
			}
			alterations = append(alterations, a)
		}
	}
	addSettings(alterations)
}

// addRestores adds the topics that the controller is to create from a deleted topic or a backup. No CreateTopics request
// shows them.
func addRestores(req *kmsg.IncrementalAlterConfigsRequest, code int16, c *changes) {
	for _, r := range req.Resources {
		if r.ResourceName == marks.BackupResource {
			for _, restore := range marks.RestoresSetBy(r.Configs) {
				c.add(topic(restore.Name), code).detail("restore requested from %s", restore.Topic)
			}
		}
	}
}
