package omission

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// GroupConfigs decides which of a group's omitted configs can be reset. specified are the configs of its spec.
func GroupConfigs(image *metadata.Image, group string, specified map[string]string, omitted []string) (reset []string, held []Held) {
	groups, committed := brokerconfig.GroupsIn(image), image.Config(metadata.ResourceGroup, group)
	next := overlay(committed.Get, specified, nil)
	for _, name := range slices.Sorted(slices.Values(omitted)) {
		without := overlay(next, nil, []string{name})
		effect := firstOf(loss.Queue("the queue", groups.Share(next), groups.Share(without)), harms)
		if effect == "" {
			reset, next = append(reset, name), without
			continue
		}
		was, _ := committed.Get(name)
		inherited := brokerconfig.Query{Names: []string{name}}.Group(image, "")[0] // No group has the empty name.
		held = append(held, Held{
			Field: "spec.groups[" + group + "].config[" + name + "]", Was: was, Confirm: cmp.Or(*inherited.Value, `""`), Effect: effect,
		})
	}
	return reset, held
}
