package brokerconfigs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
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
func changeOf(wanted map[string]string, managed []string, committed metadata.Config) change {
	c := change{set: map[string]string{}}
	for name, value := range wanted {
		if current, set := committed.Get(name); !set || current != value {
			c.set[name] = value
		}
	}
	if !slices.Contains(managed, brokerconfig.ClientZones) {
		managed = append(slices.Clip(managed), brokerconfig.ClientZones)
	}
	for _, name := range managed {
		_, set := committed.Get(name)
		if _, kept := wanted[name]; set && !kept {
			c.remove = append(c.remove, name)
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
