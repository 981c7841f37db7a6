package mirrorplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Override is a config with which a copy keeps less than its source did when it was last reachable.
type Override struct{ Name, Own, Source string }

func (o Override) String() string {
	return fmt.Sprintf("%s is %s here, but %s in the source", o.Name, o.Own, o.Source)
}

// overrides does not need the source.
func overrides(current topicconfig.Set, link mirrorlink.Link) (all []Override) {
	source := link.SourceConfigs()
	for _, name := range slices.Sorted(maps.Keys(source)) {
		key, _ := topicconfig.Lookup(name)
		own, _ := topicconfig.Defaults{}.Value(key, current)
		if keepsLess(name, own, source[name]) {
			all = append(all, Override{Name: name, Own: own, Source: source[name]})
		}
	}
	return all
}

// Overrides returns the configs by which a promotion would delete records that the source keeps.
func (o Observed) Overrides(t Topic) []Override {
	return overrides(topicconfig.In(o.Image, t.Name), t.Link)
}

// undoRemovedOverrides gives a topic the source's value for each override that its Topic or Partition no longer
// specifies. It applies in every read-only state, up to the request that makes the topic writable.
func (in Input) undoRemovedOverrides(t *Topic) {
	if in.Specified == nil || len(t.Configs) > 0 || t.Partitions > 0 { // The source's description is newer than the link.
		return
	}
	current, link := topicconfig.In(in.Image, t.Name), *cmp.Or(t.Next, &t.Link)
	wanted := map[string]string{}
	for _, o := range overrides(current, link) {
		if _, specified := in.Specified(t.Local.ID)[o.Name]; !specified {
			wanted[o.Name] = o.Source
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if contradicts(current, wanted, name) { // A rejection would also block a forced promotion.
			delete(wanted, name)
		}
	}
	if len(wanted) > 0 {
		t.Configs = wanted
	}
}
