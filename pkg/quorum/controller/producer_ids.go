package controller

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// producerIDBlock is how many producer ids a broker gets at once (KIP-730).
const producerIDBlock = 1000

// checkBrokerEpoch says STALE_BROKER_EPOCH to a sender that is not registered with that epoch, as Kafka does for
// both cases.
func (c *Controller) checkBrokerEpoch(id ident.NodeID, epoch int64) *kerr.Error {
	if b := c.appended.broker(id); b == nil || b.Epoch != epoch {
		return kerr.StaleBrokerEpoch
	}
	return nil
}

// AllocateProducerIDs (67) hands a broker a block of producer ids that nobody else ever gets.
func (c *Controller) AllocateProducerIDs(now ident.Instant, request *kmsg.AllocateProducerIDsRequest) Decision {
	response := request.ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	if !c.active {
		response.ErrorCode = kerr.NotController.Code
		return notController(response)
	}
	c.enter(now)
	defer c.plan()
	id := ident.NodeID(request.BrokerID)
	if code := c.checkBrokerEpoch(id, request.BrokerEpoch); code != nil {
		response.ErrorCode = code.Code
		return c.answer(response)
	}
	first := c.nextProducerID()
	if first > math.MaxInt64-producerIDBlock {
		response.ErrorCode = kerr.UnknownServerError.Code // Kafka's answer when they have run out
		return c.answer(response)
	}
	t := c.begin()
	t.add(&metadata.ProducerIDsRecord{BrokerID: id, BrokerEpoch: request.BrokerEpoch, NextProducerID: first + producerIDBlock})
	response.ProducerIDStart, response.ProducerIDLen = first, producerIDBlock
	return t.commit(response)
}

// nextProducerID skips to the cluster's range, but not during a rolling update from a release without ranges. A broker
// of such a release rejects an id far above its metadata, and would then append the producer's next batch.
func (c *Controller) nextProducerID() int64 {
	next := max(c.appended.image.NextProducerID(), 0)
	for b := range c.appended.image.Brokers() {
		// A broker without a heartbeat counts as old, unless no id was ever allocated: a new cluster must not start at 0,
		// where its ids would collide with foreign ones.
		if s := c.sessions[b.ID]; !b.Fenced && s != nil && (s.neverReports || next > 0 && s.metadataOffset < 0) {
			return next
		}
	}
	return max(next, ident.FirstProducerID(c.cfg.ClusterID))
}
