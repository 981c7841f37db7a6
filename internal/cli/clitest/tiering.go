package clitest

import (
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Tiered returns metadata in which a topic is tiered.
func Tiered(image *metadata.Image, topic string) *metadata.Image {
	return with(image, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic, Name: topicconfig.RemoteStorageEnable, Value: new("true")})
}

// Recovering returns metadata in which the leader of a topic's first partition has not recovered from an unclean election.
func Recovering(image *metadata.Image, name string) *metadata.Image {
	topic, _ := image.Topic(name)
	p, _ := topic.Partition(0)
	return with(image, &metadata.PartitionRecord{
		TopicID: topic.ID, Replicas: p.Replicas, ISR: p.ISR, Leader: p.Leader, Directories: p.Directories, LeaderRecoveryState: metadata.Recovering,
	})
}

func with(image *metadata.Image, record metadata.Record) *metadata.Image {
	delta := metadata.NewDelta(image)
	metadata.Pinned.Stamp(record)
	if err := delta.Replay(record); err != nil {
		panic(err)
	}
	offset, epoch := image.Position()
	return delta.Image(offset+1, epoch)
}
