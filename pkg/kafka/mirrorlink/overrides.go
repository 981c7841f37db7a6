package mirrorlink

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// Override is a config with which a copy keeps less than its source did when it was last reachable.
type Override struct{ Name, Own, Source string }

func (o Override) String() string {
	return fmt.Sprintf("%s is %s here, but %s in the source", o.Name, o.Own, o.Source)
}

// Overrides returns the configs by which a topic deletes records that its source keeps, once it is promoted.
func (l Link) Overrides(topic topicconfig.Set) (all []Override) {
	source := l.SourceConfigs(topic)
	for _, name := range slices.Sorted(maps.Keys(source)) {
		key, _ := topicconfig.Lookup(name)
		own, _ := topicconfig.Defaults{}.Value(key, topic)
		if KeepsLess(name, own, source[name]) {
			all = append(all, Override{Name: name, Own: own, Source: source[name]})
		}
	}
	return all
}

// UndoOverrides returns the source's values of the removed overrides. It omits those that the controller would reject,
// because they share a request with other changes.
func (l Link) UndoOverrides(topic topicconfig.Set, removed func(name string) bool) map[string]string {
	wanted := map[string]string{}
	for _, o := range l.Overrides(topic) {
		if removed(o.Name) {
			wanted[o.Name] = o.Source
		}
	}
	DropContradictions(topic, wanted)
	return wanted
}

// KeepsLess compares 2 values of a config that SourceConfigs can return. A negative retention has no limit.
func KeepsLess(name, own, theirs string) bool {
	if name == topicconfig.CleanupPolicy {
		return slices.ContainsFunc([]string{"compact", "delete"}, func(policy string) bool { return strings.Contains(own, policy) && !strings.Contains(theirs, policy) })
	}
	a, _ := strconv.ParseInt(strings.TrimSpace(own), 10, 64)
	b, _ := strconv.ParseInt(strings.TrimSpace(theirs), 10, 64)
	return a >= 0 && (b < 0 || a < b)
}

// DropContradictions deletes the wanted configs for which Contradicts is true.
func DropContradictions(topic topicconfig.Set, wanted map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if Contradicts(topic, wanted, name) {
			delete(wanted, name)
		}
	}
}

// Contradicts reports whether the controller would reject a config, once the topic has the wanted ones.
func Contradicts(topic topicconfig.Set, wanted map[string]string, config string) bool {
	after := topicconfig.Set{Cluster: suspension.Cluster.Resume(topic.Cluster), Topic: func(name string) (string, bool) {
		if value, changed := wanted[name]; changed {
			return value, true
		}
		return topic.Topic(name)
	}}
	return topicconfig.Defaults{}.ValidateChanged(after, func(name string) bool { return name == config }) != nil
}
