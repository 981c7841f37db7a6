package imagetest

import "github.com/highwater-io/highwater/pkg/metadata"

// With returns the image after one more record.
func With(image *metadata.Image, record metadata.Record) *metadata.Image {
	delta := metadata.NewDelta(image)
	metadata.Pinned.Stamp(record)
	if err := delta.Replay(record); err != nil {
		panic(err)
	}
	offset, epoch := image.Position()
	return delta.Image(offset+1, epoch)
}

// WithConfig returns an image in which a topic has a config.
func WithConfig(image *metadata.Image, topic, name, value string) *metadata.Image {
	return With(image, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic, Name: name, Value: &value})
}
