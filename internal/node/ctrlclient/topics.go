package ctrlclient

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreatedTopic decodes the response to a CreateTopics request for one topic. It returns nil and no error if the topic
// already exists. A rejection wraps a *kerr.Error.
func CreatedTopic(response kmsg.Response) (*kmsg.CreateTopicsResponseTopic, error) {
	created, ok := response.(*kmsg.CreateTopicsResponse)
	if !ok || len(created.Topics) != 1 {
		return nil, errors.New("unexpected response to CreateTopics")
	}
	topic := &created.Topics[0]
	switch err := kerr.ErrorForCode(topic.ErrorCode); {
	case err == nil:
		return topic, nil
	case errors.Is(err, kerr.TopicAlreadyExists):
		return nil, nil
	case topic.ErrorMessage != nil:
		return nil, fmt.Errorf("%w %s", err, *topic.ErrorMessage)
	default:
		return nil, err
	}
}
