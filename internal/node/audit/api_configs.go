package audit

import (
	"cmp"
	"regexp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/reserved"
)

// The APIs that change configs.
var (
	AlterConfigs            = describedBy(alterConfigs)
	IncrementalAlterConfigs = describedBy(incrementalAlterConfigs)
)

// secretConfig matches the configs that hold secrets in Kafka. The controller rejects them, but a request whose outcome is
// unknown may not have been validated.
var secretConfig = regexp.MustCompile(`(?i)password|secret|jaas|token|credential|\.key$`)

func setting(name, operator string, value *string) string {
	switch {
	case value == nil:
		return name + " deleted"
	case secretConfig.MatchString(name):
		return name + operator + "(hidden)"
	}
	return name + operator + *value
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
	details := map[resource][]string{}
	for _, r := range req.Resources {
		on := configured(r.ResourceType, r.ResourceName)
		for _, config := range r.Configs {
			details[on] = append(details[on], setting(config.Name, "=", config.Value))
		}
	}
	for _, r := range resp.Resources {
		on := configured(r.ResourceType, r.ResourceName)
		c.add(on, r.ErrorCode, details[on]...)
	}
}

func incrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse, c *changes) {
	if req.ValidateOnly {
		return
	}
	details, internal := map[resource][]string{}, map[resource]bool{}
	for _, r := range req.Resources {
		on := configured(r.ResourceType, r.ResourceName)
		// No client can alter Highwater's own state, such as a backup's progress.
		if _, internal[on] = reserved.AlteredBy(&r); internal[on] {
			continue
		}
		for _, config := range r.Configs {
			details[on] = append(details[on], alteration(config))
		}
	}
	for _, r := range resp.Resources {
		if on := configured(r.ResourceType, r.ResourceName); !internal[on] {
			c.add(on, r.ErrorCode, details[on]...)
		}
	}
}

func alteration(config kmsg.IncrementalAlterConfigsRequestResourceConfig) string {
	switch config.Op {
	case kmsg.IncrementalAlterConfigOpDelete:
		return setting(config.Name, "", nil)
	case kmsg.IncrementalAlterConfigOpAppend:
		return setting(config.Name, "+=", config.Value)
	case kmsg.IncrementalAlterConfigOpSubtract:
		return setting(config.Name, "-=", config.Value)
	}
	return setting(config.Name, "=", config.Value)
}
