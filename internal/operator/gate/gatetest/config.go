package gatetest

import "github.com/highwater-io/highwater/pkg/metadata"

// WithConfig returns metadata in which a topic has a config. It panics if the record is malformed.
func WithConfig(image *metadata.Image, topic, name, value string) *metadata.Image {
	delta, record := metadata.NewDelta(image), &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic, Name: name, Value: &value}
	metadata.Pinned.Stamp(record)
	if err := delta.Replay(record); err != nil {
		panic(err)
	}
	offset, epoch := image.Position()
	return delta.Image(offset+1, epoch)
}
