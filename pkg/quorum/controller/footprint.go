package controller

import (
	"fmt"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/reserved"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement"
)

// A footprint counts the metadata that clients can create and that nodes keep in memory. It is immutable.
type footprint struct {
	load                          placement.Load
	configBytes, groupConfigBytes int64
}

func newFootprint(image *metadata.Image) footprint {
	f := footprint{load: placement.Load{}}
	for topic := range image.Topics() {
		f.load.AddTopic(topic, 1)
	}
	for r, config := range image.Configs() {
		f.addConfig(r, config, 1)
	}
	return f
}

// after returns the footprint of image, which is the result of delta.
func (f footprint) after(image *metadata.Image, delta *metadata.Delta) footprint {
	base, added := delta.Base(), placement.Load{}
	for _, topic := range delta.DeletedTopics() {
		added.AddTopic(topic, -1)
	}
	for _, tp := range delta.ChangedPartitions() {
		now, exists := image.Partition(tp)
		before, existed := base.Partition(tp)
		if !exists || existed && slices.Equal(before.Replicas, now.Replicas) {
			continue
		}
		added.Add(now.Replicas, 1)
		if existed {
			added.Add(before.Replicas, -1)
		}
	}
	if len(added) > 0 {
		f.load = f.load.Plus(added)
	}
	for _, r := range delta.ChangedConfigs() {
		f.addConfig(r, image.Config(r.Type, r.Name), 1)
		f.addConfig(r, base.Config(r.Type, r.Name), -1)
	}
	return f
}

func (f *footprint) addConfig(r metadata.ConfigResource, config metadata.Config, sign int64) {
	if own, _ := reserved.Lookup(r); own.Uncounted {
		return
	}
	if r.Type == metadata.ResourceGroup {
		f.groupConfigBytes += sign * brokerconfig.GroupBytes(r.Name, config)
		return
	}
	for key, value := range config.All() {
		f.configBytes += sign * int64(len(key)+len(value))
	}
}

// checkGrowth fails if a count has grown since before and is above its limit. A cluster that is already above a limit
// can still make every change that does not add to it.
func (f footprint) checkGrowth(before footprint, cfg *Config) error {
	if limit := cfg.MaxConfigBytes; limit > 0 && f.configBytes > max(limit, before.configBytes) {
		return fmt.Errorf("topic configs would take %d bytes, above the limit of %d; remove configs or raise the nodes' memory limit", f.configBytes, limit)
	}
	if limit := brokerconfig.GroupBudget(cfg.MaxConfigBytes); limit > 0 && f.groupConfigBytes > max(limit, before.groupConfigBytes) {
		return fmt.Errorf("group configs would take %d bytes, above the limit of %d; remove those of unused groups or raise the nodes' memory limit", f.groupConfigBytes, limit)
	}
	for _, id := range slices.Sorted(maps.Keys(f.load)) {
		if limit := cfg.MaxReplicasPerBroker; limit > 0 && f.load[id].Replicas > max(limit, before.load[id].Replicas) {
			return fmt.Errorf("broker %d would host %d replicas, above the limit of %d; add brokers or raise the nodes' memory limit", id, f.load[id].Replicas, limit)
		}
	}
	return nil
}
