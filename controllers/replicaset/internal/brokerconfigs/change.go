package brokerconfigs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

func clusterDefault(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
}

// change is the request that makes the committed configs match the spec.
type change struct {
	set    map[string]string
	remove []string
}

// changeOf removes only managed configs: the others belong to whichever client has set them. The zones of clients always
// follow the spec, because retained volumes can bring those of another network.
//
// A suspension of compaction is applied on top of the result, so it changes neither the owner nor the original value of a lag.
func changeOf(wanted map[string]string, managed []string, suspend bool, committed metadata.Config) change {
	c, resumed := change{set: map[string]string{}}, suspension.Cluster.Resume(committed.Get)
	for name := range committed.All() {
		if value, set := resumed(name); set && name != brokerconfig.ClientZones && !slices.Contains(managed, name) {
			c.set[name] = value
		}
	}
	maps.Copy(c.set, wanted)
	if suspend {
		maps.Copy(c.set, suspension.Cluster.Suspend(topicconfig.From(c.set)))
	}
	for name, current := range committed.All() {
		if value, stays := c.set[name]; !stays {
			c.remove = append(c.remove, name)
		} else if value == current {
			delete(c.set, name)
		}
	}
	return c
}

// names is sorted.
func (c change) names() []string {
	return slices.Sorted(slices.Values(slices.AppendSeq(slices.Clone(c.remove), maps.Keys(c.set))))
}

func (c change) describe(committed metadata.Config) string {
	shown := func(value string, set bool) string {
		if !set {
			return "the default"
		}
		return fmt.Sprintf("%.64q", value)
	}
	var texts []string
	for _, name := range c.names() {
		value, set := c.set[name]
		texts = append(texts, fmt.Sprintf("%s from %s to %s", name, shown(committed.Get(name)), shown(value, set)))
	}
	return strings.Join(texts, ", ")
}
