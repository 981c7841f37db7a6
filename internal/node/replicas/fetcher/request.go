package fetcher

import (
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/relay"
)

// timeout is short while responses are quick, so that a dead connection delays acks=all only for seconds. It grows with
// the duration of requests, including those that timed out. Otherwise a large response from a slow link or disk would
// be requested and discarded forever. A pipelined request also waits for the responses before its own.
func (l *fetchLoop) timeout() time.Duration {
	timing := l.owner.Env.Config.Timing
	queued := min(2*time.Duration(len(l.pending)-1)*l.pipeline.lastTook, replicaFetchPatience)
	return timing.FetchMaxWait + max(timing.RequestTimeout, l.patience, queued)
}

// peer returns one of the connections to the leader's current address.
func (l *fetchLoop) peer(connection int) (*wire.Peer, error) {
	registered, ok := l.owner.Env.Image().Broker(l.route.Leader)
	if !ok {
		return nil, errors.New("the leader is not registered")
	}
	e, ok := registered.Endpoint(string(wire.Internal))
	if !ok {
		return nil, errors.New("the leader has no INTERNAL listener")
	}
	address := net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	return l.owner.Pool.Peer(address, l.connections[connection]), nil
}

// message builds the Fetch request. One that creates a session has no wait time, because it cannot be overtaken.
func (l *fetchLoop) message(flight *fetchFlight, maxBytes int) *kmsg.FetchRequest {
	r, req := &flight.request, kmsg.NewPtrFetchRequest()
	req.ClusterID = &l.owner.clusterID
	wire.SetFetchReplica(req, int32(l.owner.Env.Config.NodeID), l.owner.BrokerEpoch())
	if !r.Full() || l.declined {
		req.MaxWaitMillis = int32(l.owner.Env.Config.Timing.FetchMaxWait.Milliseconds())
	}
	req.MinBytes, req.MaxBytes = 1, int32(maxBytes)
	req.SessionID, req.SessionEpoch = r.SessionID, r.SessionEpoch
	if flight.measured || r.Full() {
		fetchstream.SetWindow(&req.UnknownTags, l.pipeline.window)
	}
	partitionMaxBytes := int32(replicaFetchMaxBytes)
	if l.relayed() {
		partitionMaxBytes = relay.MaxResponseBytes // Rounds are too rare for the usual limit.
		if l.owner.Relay.Downloads() {
			fetchstream.SetRelayed(&req.UnknownTags)
		}
	}
	topics := map[ident.UUID]int{}
	for _, q := range r.Partitions {
		id := q.Key.ID()
		n, ok := topics[id.Topic]
		if !ok {
			n = len(req.Topics)
			topics[id.Topic] = n
			topic := kmsg.NewFetchRequestTopic()
			topic.Topic, topic.TopicID = q.Key.Topic(), id.Topic
			req.Topics = append(req.Topics, topic)
		}
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition = id.Index
		part.CurrentLeaderEpoch = int32(q.Position.LeaderEpoch)
		part.FetchOffset = int64(q.Position.Offset)
		part.LastFetchedEpoch = int32(q.Position.LastFetchedEpoch)
		part.LogStartOffset = int64(q.Position.LogStart)
		part.PartitionMaxBytes = partitionMaxBytes
		fetchstream.SetLogStartPending(&part.UnknownTags, q.Position.LogStartPending)
		fetchstream.SetCompactionBasis(&part.UnknownTags, q.Position.CompactionBasis)
		if stream := l.pipeline.streams[q.Key]; stream != nil {
			fetchstream.SetStream(&part.UnknownTags, stream.ID())
		}
		req.Topics[n].Partitions = append(req.Topics[n].Partitions, part)
	}
	clear(topics)
	for _, r := range r.Forget {
		n, ok := topics[r.ID().Topic]
		if !ok {
			n = len(req.ForgottenTopics)
			topics[r.ID().Topic] = n
			topic := kmsg.NewFetchRequestForgottenTopic()
			topic.Topic, topic.TopicID = r.Topic(), r.ID().Topic
			req.ForgottenTopics = append(req.ForgottenTopics, topic)
		}
		req.ForgottenTopics[n].Partitions = append(req.ForgottenTopics[n].Partitions, r.ID().Index)
	}
	return req
}
