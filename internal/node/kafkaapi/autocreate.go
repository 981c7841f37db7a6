package kafkaapi

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/wire"
)

const (
	// maxQueuedTopics bounds the topics that await automatic creation on one broker. Further ones are dropped, and
	// queued when a client repeats its Metadata request.
	maxQueuedTopics = 1000
	// creationInterval is the pause after each creation, which limits a broker to 100 per second.
	creationInterval = 10 * time.Millisecond
	// creationWarningInterval limits warnings: clients retry a creation that keeps failing several times per second.
	creationWarningInterval = 10 * time.Second
	// creationLane is the connection to the controller, so that forwarded admin requests do not queue behind creations.
	creationLane = "auto-create"
)

// topicCreator creates the unknown topics that Metadata requests name (auto.create.topics.enable), one at a time and in
// the background. Its goroutine runs only while topics are queued.
type topicCreator struct {
	logger *slog.Logger
	// send sends a request to the active controller. It must not block indefinitely.
	send func(kmsg.Request) (kmsg.Response, error)

	mu       sync.Mutex
	queue    []*creation // the first is in flight
	queued   map[string]bool
	warnedAt time.Time
}

// creation is a topic that awaits automatic creation.
type creation struct {
	name string
	// request has a CreateTopics request.
	request *kmsg.EnvelopeRequest
}

// newCreation asks for the controller's default partition count and replication factor.
func newCreation(name string, client *wire.Request) *creation {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: -1, ReplicationFactor: -1}}
	request.Version = strictCreateTopics
	header := wire.Header{Key: request.Key(), Version: request.Version, ClientID: client.ClientID}
	return &creation{name, client.Envelope(header, request)}
}

func newTopicCreator(o BrokerOptions) *topicCreator {
	return &topicCreator{logger: o.Logger, queued: map[string]bool{}, send: func(request kmsg.Request) (kmsg.Response, error) {
		return o.Controller.Request(context.Background(), creationLane, request)
	}}
}

// request queues a topic on behalf of a client, whose principal the controller needs for the audit trail, its
// controller_mutation_rate and a tenant's limits. The caller has validated the name and authorized the client.
func (c *topicCreator) request(name string, client *wire.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queued[name] || len(c.queue) >= maxQueuedTopics {
		return
	}
	name = strings.Clone(name) // it may point into the request's buffer
	c.queue, c.queued[name] = append(c.queue, newCreation(name, client)), true
	if len(c.queue) == 1 {
		go c.run(c.queue[0])
	}
}

func (c *topicCreator) run(next *creation) {
	for next != nil {
		err := c.create(next)
		time.Sleep(creationInterval)
		next = c.finish(next.name, err)
	}
}

func (c *topicCreator) create(wanted *creation) error {
	response, err := c.send(wanted.request)
	if err == nil {
		response, err = forwardedResponse(response, &kmsg.CreateTopicsRequest{}, strictCreateTopics)
	}
	if err != nil {
		return err
	}
	topic, err := ctrlclient.CreatedTopic(response)
	if topic != nil {
		c.logger.Info("created a topic automatically", "topic", wanted.name,
			"partitions", topic.NumPartitions, "replicationFactor", topic.ReplicationFactor)
	}
	return err
}

// finish removes the topic in flight from the queue and returns the next one, or nil. If the controller did not
// respond, it drops the whole queue: clients repeat their requests, and a node that shuts down must not linger.
func (c *topicCreator) finish(name string, err error) (next *creation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil && time.Since(c.warnedAt) >= creationWarningInterval {
		c.warnedAt = time.Now()
		c.logger.Warn("failed to create a topic automatically", "topic", name, "error", err)
	}
	c.queue = slices.Delete(c.queue, 0, 1)
	delete(c.queued, name)
	if _, responded := errors.AsType[*kerr.Error](err); err != nil && !responded {
		c.queue = nil
		clear(c.queued)
	}
	if len(c.queue) == 0 {
		return nil
	}
	return c.queue[0]
}
