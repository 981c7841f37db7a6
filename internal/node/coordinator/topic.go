package coordinator

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Controller sends requests to the active controller.
type Controller interface {
	Request(ctx context.Context, lane string, request kmsg.Request) (kmsg.Response, error)
}

// stateTopic finds the coordinators in a topic, and creates it when the first client looks for one. A cluster without consumer
// groups or transactions therefore has no replicas for them.
type stateTopic struct {
	name       string
	logger     *slog.Logger
	controller Controller
	workers    *loop.Group
	creating   atomic.Bool
	warnings   rate.Sometimes
}

func newStateTopic(o Options, name string, workers *loop.Group) *stateTopic {
	return &stateTopic{
		name: name, logger: o.Logger, controller: o.Controller, workers: workers,
		warnings: rate.Sometimes{Interval: 10 * time.Second},
	}
}

func topicConfig(name, value string) kmsg.CreateTopicsRequestTopicConfig {
	return kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value}
}

// find returns the broker that coordinates an id according to image. If the topic does not exist, it starts creating it.
func (t *stateTopic) find(image *metadata.Image, id string) (ident.NodeID, bool) {
	if _, exists := image.Topic(t.name); !exists {
		t.request(image)
	}
	return t.coordinator(image, id)
}

func (t *stateTopic) coordinator(image *metadata.Image, id string) (ident.NodeID, bool) {
	if topic, exists := image.Topic(t.name); exists {
		if state, exists := topic.Partition(group.PartitionFor(id, int32(max(topic.NumPartitions(), 1)))); exists {
			return state.Leader, state.Leader != ident.NoNode
		}
	}
	return ident.NoNode, false
}

// request starts one attempt unless one is in flight. Clients repeat FindCoordinator until the topic exists.
func (t *stateTopic) request(image *metadata.Image) {
	if !t.creating.CompareAndSwap(false, true) {
		return
	}
	t.workers.Go(func() {
		defer t.creating.Store(false)
		if err := t.create(image); err != nil {
			t.warnings.Do(func() { t.logger.Warn("failed to create a coordinator's topic", "topic", t.name, "error", err) })
		}
	})
}

func (t *stateTopic) create(image *metadata.Image) error {
	replicationFactor := min(image.NumBrokers(), coordinatortopic.ReplicationFactor)
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: t.name, NumPartitions: coordinatortopic.Partitions, ReplicationFactor: int16(replicationFactor),
	}
	for name, value := range coordinatortopic.Of(t.name).Configs {
		topic.Configs = append(topic.Configs, topicConfig(name, value))
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := t.controller.Request(context.Background(), "coordinator-topics", request)
	if err != nil {
		return err
	}
	created, err := ctrlclient.CreatedTopic(response)
	if created != nil {
		t.logger.Info("created a coordinator's topic", "topic", t.name, "partitions", coordinatortopic.Partitions, "replicationFactor", replicationFactor)
	}
	return err
}
