package kafkaapi

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// withoutRetained removes the topics that an object retains from a client's request, and returns their errors.
func withoutRetained(image *metadata.Image, body *kmsg.DeleteTopicsRequest) (rejected []kmsg.DeleteTopicsResponseTopic) {
	isRetained := func(t kmsg.DeleteTopicsRequestTopic) bool {
		topic, exists := image.TopicByID(t.TopicID)
		if t.Topic != nil {
			topic, exists = image.Topic(*t.Topic)
		}
		if !exists {
			return false
		}
		object, retained := marks.Retained(image, topic.ID)
		if retained {
			message := fmt.Sprintf("Topic '%s' is not deleted, because the Kubernetes object %s has the deletionPolicy Retain. "+
				"Set that to Delete, or delete the object, and try again.", topic.Name, object)
			rejected = append(rejected, kmsg.DeleteTopicsResponseTopic{
				Topic: &topic.Name, TopicID: t.TopicID, ErrorCode: kerr.PolicyViolation.Code, ErrorMessage: &message,
			})
		}
		return retained
	}
	body.Topics = slices.DeleteFunc(body.Topics, isRetained)
	body.TopicNames = slices.DeleteFunc(body.TopicNames, func(name string) bool {
		return isRetained(kmsg.DeleteTopicsRequestTopic{Topic: &name})
	})
	return rejected
}
