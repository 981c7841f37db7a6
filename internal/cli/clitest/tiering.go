package clitest

import (
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Tiered returns metadata in which a topic is tiered.
func Tiered(image *metadata.Image, topic string) *metadata.Image {
	return imagetest.WithConfig(image, topic, topicconfig.RemoteStorageEnable, "true")
}

// Recovering returns metadata in which the leader of a topic's first partition has not recovered from an unclean election.
func Recovering(image *metadata.Image, name string) *metadata.Image {
	topic, _ := image.Topic(name)
	p, _ := topic.Partition(0)
	return imagetest.With(image, &metadata.PartitionRecord{
		TopicID: topic.ID, Replicas: p.Replicas, ISR: p.ISR, Leader: p.Leader, Directories: p.Directories, LeaderRecoveryState: metadata.Recovering,
	})
}
