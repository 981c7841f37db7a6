package replicas

import (
	"context"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/replication"
)

// This file carries a copy from its source to the replica that needs it.

const (
	// CopyBytes limits the records of one copy, except that it has at least one batch.
	CopyBytes = 1 << 20
	// copyTimeout allows for a source that reads the bucket. Connecting has the usual Timing.RequestTimeout.
	copyTimeout = 30 * time.Second
)

// unanswered is the response of a source that could not be read.
var unanswered = exec.CopyResponse{Code: replication.NetworkException}

// fetchCopy queries one source.
func (rp *repairer) fetchCopy(ctx context.Context, r *Replica, request exec.CopyRequest) exec.CopyResponse {
	if request.Source == replication.Bucket {
		return rp.tiers.copy(ctx, r.id, request.From)
	}
	if request.Source == replication.AcceptedLoss {
		return exec.CopyResponse{}
	}
	conn, err := rp.connect(ctx, request.Source)
	if err != nil {
		return unanswered
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	response, err := conn.Request(ctx, copyFetch(r, request))
	if err != nil {
		return unanswered
	}
	topics := response.(*kmsg.FetchResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return unanswered
	}
	return decodeCopy(&topics[0].Partitions[0])
}

func (rp *repairer) connect(ctx context.Context, source ident.NodeID) (*wire.Conn, error) {
	broker, registered := rp.env.Image().Broker(source)
	if !registered {
		return nil, errors.New("the broker is not registered")
	}
	e, ok := broker.Endpoint(string(wire.Internal))
	if !ok {
		return nil, errors.New("the broker has no INTERNAL listener")
	}
	ctx, cancel := context.WithTimeout(ctx, rp.env.Config.Timing.RequestTimeout)
	defer cancel()
	return rp.pool.Peer(net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), "repair").Conn(ctx)
}

func copyFetch(r *Replica, request exec.CopyRequest) *kmsg.FetchRequest {
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition = r.id.Index
	part.CurrentLeaderEpoch = int32(request.LeaderEpoch)
	part.FetchOffset = int64(request.From)
	part.PartitionMaxBytes = CopyBytes
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: r.topic, TopicID: r.id.Topic, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	wire.SetFetchReplica(fetch, int32(ident.NoNode), -1)
	fetchstream.SetCopyRequested(&fetch.UnknownTags)
	return fetch
}

func decodeCopy(part *kmsg.FetchResponseTopicPartition) exec.CopyResponse {
	d := fetchstream.DescribedCopy(&part.UnknownTags)
	response := exec.CopyResponse{
		Code: replication.Code(part.ErrorCode), LacksBelow: d.LacksBelow,
		Copy: log.Copy{Batches: part.RecordBatches, HighWatermark: ident.Offset(part.HighWatermark)},
	}
	if d.DescribesCompaction {
		response.Compaction = &log.CompactionState{
			RemovedBelow: d.RemovedBelow, PurgedBelow: d.PurgedBelow, Basis: log.CompactionBasis(d.Basis),
		}
	}
	return response
}

// ServeCopy responds to one partition of a Fetch that fetchstream.CopyRequested. It blocks on the disk or the bucket.
func (r *Replica) ServeCopy(ctx context.Context, asked *kmsg.FetchRequestTopicPartition) kmsg.FetchResponseTopicPartition {
	response := r.copy(ctx, exec.CopyRequest{From: ident.Offset(asked.FetchOffset), LeaderEpoch: ident.Epoch(asked.CurrentLeaderEpoch)})
	part := kmsg.NewFetchResponseTopicPartition()
	part.Partition = asked.Partition
	part.ErrorCode = int16(response.Code)
	part.HighWatermark = int64(response.HighWatermark)
	part.RecordBatches = response.Batches
	d := fetchstream.CopyDescription{LacksBelow: response.LacksBelow}
	if c := response.Compaction; c != nil {
		d.DescribesCompaction = true
		d.RemovedBelow, d.PurgedBelow, d.Basis = c.RemovedBelow, c.PurgedBelow, replication.EpochEnd(c.Basis)
	}
	fetchstream.SetCopyDescription(&part.UnknownTags, d)
	return part
}

func (r *Replica) copy(ctx context.Context, request exec.CopyRequest) exec.CopyResponse {
	response, source := unanswered, exec.CopySource{}
	r.do(func(now ident.Instant, p *exec.Partition) { response, source = p.Copy(now, request, CopyBytes) })
	if source.Remote {
		remote := r.services.tiers.copy(ctx, r.id, request.From)
		remote.LacksBelow = min(remote.LacksBelow, response.LacksBelow)
		return remote
	}
	defer source.Records.Release()
	var err error
	response.Batches, err = source.Records.AppendTo(nil)
	if err != nil {
		// The scan finds the exact range, so that the next request gets the records before it.
		r.do(func(_ ident.Instant, p *exec.Partition) {
			p.Scrubber().Suspect(err)
			p.Log().SuspectOffset(request.From)
		})
		return exec.CopyResponse{Code: replication.KafkaStorageError}
	}
	return response
}

// copy reads the bucket, which has only committed records. This broker must lead the partition.
func (t *tiers) copy(ctx context.Context, id ident.TopicPartition, from ident.Offset) (response exec.CopyResponse) {
	err := t.withHistory(ctx, id, func(ctx context.Context, h archive.History) (err error) {
		switch {
		case from < h.Start:
			response.LacksBelow = h.Start
		case from >= h.End:
			response.LacksBelow = replication.NoMoreOffsets
		default:
			response.HighWatermark = h.End
			response.Batches, _, _, err = h.Read(ctx, layout.Selection{From: from, Below: h.End, MaxBytes: CopyBytes, MinOne: true})
		}
		return err
	})
	if end, invalid := archive.InvalidBelow(err); invalid {
		return exec.CopyResponse{LacksBelow: end}
	}
	if err != nil {
		return unanswered
	}
	return response
}
