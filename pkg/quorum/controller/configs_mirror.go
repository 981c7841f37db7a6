package controller

import (
	"cmp"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// validateTopicConfig also accepts the next mirror link. The caller's listener has kept clients from setting one.
func validateTopicConfig(image *metadata.Image, topic, name, value string) error {
	if name == mirrorlink.ConfigName {
		return mirrorlink.CheckChange(mirrorlink.Of(image, topic), value)
	}
	return cmp.Or(topicconfig.Validate(name, value), coordinatortopic.Of(topic).CheckConfig(name, value))
}

// fenceChangedLinks starts a new leader epoch in the partitions of each topic whose mirror link the gathered records change.
// A partition without a leader gets one with its next election.
func (t *tx) fenceChangedLinks() {
	for _, record := range t.records {
		config, ok := record.(*metadata.ConfigRecord)
		if !ok || config.ResourceType != metadata.ResourceTopic || config.Name != mirrorlink.ConfigName {
			continue
		}
		topic, _ := t.c.appended.image.Topic(config.ResourceName)
		for index, p := range topic.Partitions() {
			if p.Leader != ident.NoNode {
				r := metadata.NewPartitionChange(0)
				r.TopicID, r.PartitionID, r.Leader = topic.ID, index, p.Leader
				t.add(r)
			}
		}
	}
}
