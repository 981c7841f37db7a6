package kafkaapi

import (
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// A broker counts the records that it appends for producers and those that it sends, so no 2 brokers count the same
// transfer. The metric has them by zone, and the activity of a client or topic by activity.Paths.

// paths classifies bytes between this broker and a zone. Only a leader can send or receive those that are required.
func (d *zoneDirectory) paths(peer *zone, bytes int64, required bool) activity.Paths {
	switch {
	case d.rack == "" || peer.name == "":
		return activity.Paths{}
	case peer.name == d.rack:
		return activity.Paths{Local: bytes}
	case required:
		return activity.Paths{Required: bytes}
	case !peer.hasBroker:
		return activity.Paths{NoBroker: bytes}
	}
	return activity.Paths{Avoidable: bytes}
}

// countProduced counts a partition's part of a Produce request.
func (d *zoneDirectory) countProduced(req *wire.Request, use activity.TopicUse) {
	from := d.locate(req, "").zone
	from.produced.Add(float64(use.Bytes))
	use.Zone, use.Paths = from.name, d.paths(from, use.Bytes, false)
	req.CountTopic(use)
}

// countShared counts a partition's part of a response to a share group, whose requests have no rack.
func (d *zoneDirectory) countShared(req *wire.Request, use activity.TopicUse) {
	to := d.locate(req, "").zone
	to.consumed.Add(float64(use.Bytes))
	use.Zone, use.Paths = to.name, d.paths(to, use.Bytes, true)
	req.CountTopic(use)
}

// countConsumed counts the partitions of a response to a consumer.
func (d *zoneDirectory) countConsumed(req *wire.Request, image *metadata.Image, rack string, listed []*partitionFetchResult) {
	to := d.locate(req, rack)
	for _, l := range listed {
		use := activity.TopicUse{Name: l.topic, Bytes: int64(l.bytes), Records: l.offsets, Failed: l.response.ErrorCode != 0}
		if l.bytes > 0 {
			to.zone.consumed.Add(float64(l.bytes))
			use.Zone, use.Paths = to.zone.name, d.paths(to.zone, use.Bytes, l.result.LeaderOnly || isLeaderOnly(req))
			if use.Paths.Avoidable > 0 && !to.hasInSyncReplica(image, l.id) {
				use.Paths = activity.Paths{NoReplica: use.Bytes}
			}
		}
		req.CountTopic(use)
	}
}

func (l location) hasInSyncReplica(image *metadata.Image, id ident.TopicPartition) bool {
	p, exists := image.Partition(id)
	return exists && slices.ContainsFunc(p.ISR, func(replica ident.NodeID) bool {
		broker := l.table.brokers[replica]
		return broker != nil && broker.zone == l.zone
	})
}

// followerLoad has the recent bytes that one follower was sent, by topic. Followers thus contend neither with each other
// nor with the clients' meter.
type followerLoad struct {
	mu     sync.Mutex
	ledger *activity.Ledger
}

// countReplicated counts the partitions of a response to a follower, which have the given bytes in all.
func (d *zoneDirectory) countReplicated(follower ident.NodeID, listed []*partitionFetchResult, bytes int, relayed bool) {
	if bytes == 0 {
		return
	}
	t := d.table.Load()
	to := t.brokers[follower]
	if to == nil {
		t.unknown.replicated.Add(float64(bytes))
		return
	}
	if !relayed { // The relay has a metric of its own.
		to.zone.replicated.Add(float64(bytes))
	}
	now := d.now()
	to.sent.mu.Lock()
	defer to.sent.mu.Unlock()
	for _, l := range listed {
		if bytes := int64(l.bytes); bytes > 0 {
			paths := activity.Paths{Relayed: bytes}
			if !relayed {
				paths = d.paths(to.zone, bytes, true)
			}
			to.sent.ledger.AddTopic(now, l.topic, &activity.Counters{BytesOut: bytes, PathsOut: paths})
		}
	}
}

// replicationLoad returns the load of activity.ByReplicatedTopic.
func (d *zoneDirectory) replicationLoad() activity.Load {
	return activity.Sum(func(yield func(activity.Load) bool) {
		now := d.now()
		for _, broker := range d.table.Load().brokers {
			broker.sent.mu.Lock()
			load, _ := broker.sent.ledger.Load(now, activity.ByTopic)
			broker.sent.mu.Unlock()
			if !yield(load) {
				return
			}
		}
	})
}

// flowTo classifies the reads of a consumer in a rack for rebalancing.
func (d *zoneDirectory) flowTo(rack string) nodeapi.Flow {
	if rack != "" && rack == d.rack {
		return nodeapi.FlowRackRead
	}
	return nodeapi.FlowRead
}
