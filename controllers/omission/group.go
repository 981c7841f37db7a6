package omission

import (
	"cmp"
	"maps"

	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// groupSpec is an entry of a User's spec.groups.
type groupSpec struct {
	Config map[string]string `json:"config"`
}

// GroupConfigs returns the configs of a group, given those that its spec has: they include the committed ones that are held.
func GroupConfigs(image *metadata.Image, group string, specified map[string]string) (inForce map[string]string, held []Held) {
	groups := brokerconfig.GroupsIn(image)
	fields := table[groupSpec]{{
		name: "config[]",
		byDefault: func(_ groupSpec, name string) any {
			inherited := brokerconfig.Query{Names: []string{name}}.Group(image, "")[0] // No group has the empty name.
			return cmp.Or(*inherited.Value, `""`)
		},
		losses: func(before, after groupSpec) loss.List {
			return loss.Queue("the queue", groups.Share(topicconfig.From(before.Config)), groups.Share(topicconfig.From(after.Config)))
		},
	}}
	was, is := treeOf(groupSpec{maps.Collect(image.Config(metadata.ResourceGroup, group).All())}), treeOf(groupSpec{specified})
	kept, held := fields.hold("spec.groups["+group+"]", is, fields.omitted(was, is), decode[groupSpec])
	return decode[groupSpec](kept).Config, held
}
