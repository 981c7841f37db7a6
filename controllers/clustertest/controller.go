package clustertest

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/inmemory"
)

// counter replaces the controller's random numbers. Ids are then unique and repeatable, and the first partition in an
// empty cluster is placed from the lowest broker id upwards.
type counter uint64

func (n *counter) Uint64() uint64 {
	*n++
	return uint64(*n)
}

// request implements cluster.Requester.
func (c *Cluster) request(_ context.Context, request kmsg.Request) (kmsg.Response, error) {
	if err := c.call(describe(request)); err != nil {
		return nil, err
	}
	decision, err := c.decide(func(*metadata.Image) kmsg.Request { return request })
	if request.Key() == kmsg.AlterPartitionAssignments.Int16() {
		c.finishVerifications()
	}
	c.mu.Lock()
	made := c.made
	c.mu.Unlock()
	if made != nil && request.Key() == kmsg.CreateTopics.Int16() && len(decision.Records) > 0 {
		made()
	}
	return decision.Response, err
}

// decide builds a request from the committed metadata, and commits the controller's decision before any other record.
func (c *Cluster) decide(build func(*metadata.Image) kmsg.Request) (decision controller.Decision, err error) {
	c.commit(func() []metadata.Record {
		config := controller.Config{Random: &c.random, Transactions: true, TieredStorage: c.tieringPod(c.quorum.Leader) != ""}
		decision, err = inmemory.Decide(c.image, config, build(c.image))
		return decision.Records
	})
	return decision, err
}

// finishVerifications completes the reassignments that only wait for a replica to verify its log.
func (c *Cluster) finishVerifications() {
	c.mu.Lock()
	image := c.image
	c.mu.Unlock()
	for _, request := range inmemory.FinishVerifications(image) {
		if _, err := c.decide(func(*metadata.Image) kmsg.Request { return request }); err != nil {
			panic(fmt.Sprintf("broker %d cannot report a verified log: %v", request.BrokerID, err))
		}
	}
}

// OnCreated sets a function that is called for each topic that the operator creates, before it gets the response.
func (c *Cluster) OnCreated(made func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.made = made
}

// Access changes ACLs, credentials and quotas as an administrator would. Its calls appear in Calls.
func (c *Cluster) Access() cluster.Access { return cluster.Requester(c.request).Admin() }

// Join has a partition's leader add a replica to the ISR, which may complete a reassignment. A proposal that the
// controller rejects is a mistake of the test and panics.
func (c *Cluster) Join(topic string, index int32, id ident.NodeID) {
	partition := ident.TopicPartition{Topic: c.TopicID(topic), Index: index}
	decision, err := c.decide(func(image *metadata.Image) kmsg.Request {
		return inmemory.ExpandISR(image, partition, id)
	})
	if response, ok := decision.Response.(*kmsg.AlterPartitionResponse); ok && len(decision.Records) == 0 {
		if err = kerr.ErrorForCode(response.ErrorCode); err == nil {
			err = kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
		}
	}
	if err != nil {
		panic(fmt.Sprintf("broker %d cannot join the ISR of %s-%d: %v", id, topic, index, err))
	}
	c.finishVerifications()
}
