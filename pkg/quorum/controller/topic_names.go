package controller

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// checkTopicName rejects an invalid name of a new topic.
func checkTopicName(name string) *refusal {
	if err := topicname.Check(name); err != nil {
		return refuse(kerr.InvalidTopicException, "Topic name is invalid: "+err.Error())
	}
	return nil
}

// collisionKey is the same for two names that metric names could not tell apart.
func collisionKey(name string) string { return strings.ReplaceAll(name, ".", "_") }

// collisions finds existing topics whose names differ from new ones by '.' and '_' only.
type collisions map[string]string

// of returns the collisions known so far and those with the topics of the image. It is made when first needed:
// most names have neither character.
func (x collisions) of(image *metadata.Image) collisions {
	if x != nil {
		return x
	}
	x = collisions{}
	for topic := range image.Topics() {
		if strings.ContainsAny(topic.Name, "._") {
			x[collisionKey(topic.Name)] = topic.Name
		}
	}
	return x
}
