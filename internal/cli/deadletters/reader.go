package deadletters

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
)

const (
	// fetchBytes keeps a response small enough to cross the API server in time.
	fetchBytes = 4 << 20
	// A scan reads scanBytes of a partition at a time, and a lookup, which may need only 1 record, lookupBytes.
	scanBytes, lookupBytes = 1 << 20, 64 << 10
	// retryPause follows a round of fetches that has advanced no partition.
	retryPause = 200 * time.Millisecond
	// localStart is the timestamp for which ListOffsets returns the first offset on the leader's volume (KIP-405).
	localStart = -4
	// exhausted is the offset after the last record of a partition that has no more.
	exhausted = math.MaxInt64
)

// reader fetches from chosen offsets. A consumer of kgo would hide the offsets that have no records, and prefetch what a
// lookup does not need.
type reader struct {
	*session.Session
	cluster *session.Cluster
	client  *kgo.Client
}

// cursors has the next offset to read in each partition.
type cursors map[partitionstate.Key]int64

func (c cursors) partitions() (set kadm.TopicsSet) {
	for key := range c {
		set.Add(key.Topic, key.Index)
	}
	return set
}

// visitor receives all records of a partition from its cursor up to next. It must advance or delete the cursor.
type visitor func(key partitionstate.Key, records []*kgo.Record, next int64)

// read fetches until no cursor is left, with 1 request to each leader at a time. The cursors must be below the high
// watermarks. --timeout limits the time without progress.
func (r reader) read(ctx context.Context, c cursors, partitionBytes int32, visit visitor) error {
	var topics kadm.TopicDetails
	for len(c) > 0 {
		stalled, cancel := r.WithTimeout(ctx)
		err := r.advance(stalled, &topics, c, partitionBytes, visit)
		if cancel(); err != nil {
			return err
		}
	}
	return nil
}

// advance repeats a round of fetches until it has visited a partition. It loads the topics if they are nil or may be stale.
func (r reader) advance(ctx context.Context, topics *kadm.TopicDetails, c cursors, partitionBytes int32, visit visitor) error {
	for {
		if *topics == nil {
			metadata, err := kadm.NewClient(r.client).Metadata(ctx, c.partitions().Topics()...)
			if err != nil {
				return fmt.Errorf("read the metadata of the topics: %w", err)
			}
			*topics = metadata.Topics
		}
		var failure error
		var advanced bool
		deleted, empty := cursors{}, cursors{}
		for key, result := range r.fetch(ctx, *topics, c, partitionBytes) {
			switch {
			case result.next > c[key]:
				advanced = true
				visit(key, result.records, result.next)
			case result.err == nil:
				empty[key] = c[key]
			case errors.Is(result.err, kerr.OffsetOutOfRange):
				deleted[key] = c[key]
			case session.DeniedResource(result.err) != "":
				return r.cluster.MissingACL(hwv1alpha1.OperationRead, hwv1alpha1.ResourceTopic, key.Topic)
			default:
				failure = fmt.Errorf("read %s: %w", key, result.err)
			}
		}
		if advanced {
			return nil
		}
		// Retention has passed a cursor, or compaction has left no batch after it. A leader also responds without records
		// while it loads them from the bucket.
		starts, startsErr := session.ListOffsets(ctx, r.client, deleted.partitions(), session.LogStart)
		for key, offset := range deleted {
			if start := starts[key.Topic][key.Index]; start > offset {
				advanced = true
				visit(key, nil, start)
			}
		}
		local, localErr := session.ListOffsets(ctx, r.client, empty.partitions(), localStart)
		for key, offset := range empty {
			if start, found := local[key.Topic][key.Index]; found && start <= offset {
				advanced = true
				visit(key, nil, exhausted)
			}
		}
		if advanced {
			return nil
		}
		select {
		case <-time.After(retryPause):
			*topics = nil
		case <-ctx.Done():
			return fmt.Errorf("%w\nFor the cause, run: %s", cmp.Or(failure, startsErr, localErr, ctx.Err()), r.Suggest("status"))
		}
	}
}

// fetched is the result of one partition. next is 0 unless the response has a batch.
type fetched struct {
	records []*kgo.Record
	next    int64
	err     error
}

var errDelayed = errors.New("its leader does not serve the offset yet, or throttles the client")

func (r reader) fetch(ctx context.Context, topics kadm.TopicDetails, c cursors, partitionBytes int32) map[partitionstate.Key]fetched {
	results, byLeader := map[partitionstate.Key]fetched{}, map[int32]map[string][]kmsg.FetchRequestTopicPartition{}
	for key, offset := range c {
		detail, found := topics[key.Topic].Partitions[key.Index]
		if !found || detail.Leader < 0 {
			results[key] = fetched{err: cmp.Or(topics[key.Topic].Err, error(kerr.LeaderNotAvailable))}
			continue
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = key.Index, offset, partitionBytes
		if byLeader[detail.Leader] == nil {
			byLeader[detail.Leader] = map[string][]kmsg.FetchRequestTopicPartition{}
		}
		byLeader[detail.Leader][key.Topic] = append(byLeader[detail.Leader][key.Topic], p)
	}
	responses := session.EachNode(ctx, slices.Collect(maps.Keys(byLeader)), func(ctx context.Context, leader int32) (*kmsg.FetchResponse, error) {
		request := kmsg.NewPtrFetchRequest()
		request.MinBytes, request.MaxBytes, request.MaxWaitMillis = 1, fetchBytes, 500
		for name, partitions := range byLeader[leader] {
			request.Topics = append(request.Topics, kmsg.FetchRequestTopic{Topic: name, TopicID: topics[name].ID, Partitions: partitions})
		}
		return request.RequestWith(ctx, r.client.Broker(int(leader)))
	})
	names, decompressor := map[[16]byte]string{}, kgo.DefaultDecompressor()
	for name, detail := range topics {
		names[detail.ID] = name
	}
	for leader, response := range responses {
		for name, partitions := range byLeader[leader] {
			for _, p := range partitions {
				results[partitionstate.Key{Topic: name, Index: p.Partition}] = fetched{err: cmp.Or(response.Err, errDelayed)}
			}
		}
		if response.Err != nil {
			continue
		}
		for _, topic := range response.Value.Topics {
			for _, p := range topic.Partitions {
				key := partitionstate.Key{Topic: cmp.Or(topic.Topic, names[topic.TopicID]), Index: p.Partition}
				options := kgo.ProcessFetchPartitionOpts{Topic: key.Topic, Partition: key.Index, Offset: c[key]}
				decoded, next := kgo.ProcessFetchPartition(options, &p, decompressor, nil)
				if delayed := len(p.RecordBatches) > 0 || p.HighWatermark <= c[key] || response.Value.ThrottleMillis > 0; next > c[key] {
					results[key] = fetched{records: decoded.Records, next: next}
				} else if decoded.Err != nil || !delayed {
					results[key] = fetched{err: decoded.Err}
				}
			}
		}
	}
	return results
}

// lookUp returns the records at some places. It omits those that their logs do not have.
func (r reader) lookUp(ctx context.Context, places []Place) (map[Place]*kgo.Record, error) {
	wanted, c := map[partitionstate.Key][]int64{}, cursors{}
	for _, p := range places {
		wanted[p.key()], c[p.key()] = append(wanted[p.key()], p.Offset), 0
	}
	listing, cancel := r.WithTimeout(ctx)
	defer cancel()
	ends, err := session.ListOffsets(listing, r.client, c.partitions(), session.LogEnd)
	if err != nil {
		return nil, err
	}
	seek := func(key partitionstate.Key, from int64) {
		if i, _ := slices.BinarySearch(wanted[key], from); i < len(wanted[key]) && wanted[key][i] < ends[key.Topic][key.Index] {
			c[key] = wanted[key][i]
		} else {
			delete(c, key)
		}
	}
	for key, offsets := range wanted {
		slices.Sort(offsets)
		seek(key, 0)
	}
	found := map[Place]*kgo.Record{}
	return found, r.read(ctx, c, lookupBytes, func(key partitionstate.Key, records []*kgo.Record, next int64) {
		for _, record := range records {
			if _, ok := slices.BinarySearch(wanted[key], record.Offset); ok {
				found[Place{key.Topic, key.Index, record.Offset}] = detached(record)
			}
		}
		seek(key, next)
	})
}

// detached copies a record, which would otherwise keep its whole response in memory.
func detached(r *kgo.Record) *kgo.Record {
	copied := &kgo.Record{Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	for _, h := range r.Headers {
		copied.Headers = append(copied.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return copied
}
