package tenancy

import (
	"fmt"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// CheckGroup returns an error unless the namespace may give a group its configs. image is nil if the metadata is unknown.
func (g Grant) CheckGroup(image *metadata.Image, group hwv1alpha1.UserGroup) error {
	if g.own {
		return nil
	}
	if !g.CoversGroup(group.Name) {
		return fmt.Errorf("spec.groups names %q: use a name that starts with this namespace's prefix %q", group.Name, g.tenant.Prefix)
	}
	// The group's members write to that topic by rejecting records. One that an administrator has assigned can stay.
	topic := strings.TrimSpace(string(group.Config[brokerconfig.DeadLetterTopic]))
	if topic != "" && !g.covers(topic) && (image == nil || brokerconfig.ShareGroup(image, group.Name).DeadLetterTopic != topic) {
		return fmt.Errorf("spec.groups[%s] has the dead-letter topic %q: use one with this namespace's prefix, such as %sdlq.NAME", group.Name, topic, g.tenant.Prefix)
	}
	if image != nil && len(group.Config) > 0 && image.Config(metadata.ResourceGroup, group.Name).Len() == 0 &&
		g.configuredGroups(image) >= hwv1alpha1.MaxTenantGroups {
		return fmt.Errorf("spec.groups[%s] exceeds the limit of %d groups with configs and the prefix %q: to reset an unused one, list it without config",
			group.Name, hwv1alpha1.MaxTenantGroups, g.tenant.Prefix)
	}
	return g.checkOverlap()
}

func (g Grant) configuredGroups(image *metadata.Image) (n int) {
	for resource := range image.Configs() {
		if resource.Type == metadata.ResourceGroup && g.covers(resource.Name) {
			n++
		}
	}
	return n
}
