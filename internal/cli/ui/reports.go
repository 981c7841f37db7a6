package ui

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/utils/lru"

	"github.com/highwater-io/highwater/internal/cli/activity"
	"github.com/highwater-io/highwater/internal/cli/partition"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/cli/status"
)

// For how long all requests share a result. The page polls a little less often.
const (
	statusMaxAge    = 500 * time.Millisecond
	partitionMaxAge = time.Second
	loadMaxAge      = 1500 * time.Millisecond
	lagMaxAge       = 4 * time.Second
)

// maxTimelines limits the partitions whose timelines are kept between requests.
const maxTimelines = 32

// reports reads a cluster on behalf of all requests.
type reports struct {
	// bounded returns the context of one read. It is not a request's, because the other requests share the result.
	bounded func() (context.Context, context.CancelFunc)
	// principal is empty unless the page is restricted to what the brokers show to the Kafka client.
	principal string
	cluster   *session.Cluster
	kafka     *kafka

	status *shared[*status.Snapshot]
	// partitions maps a partitionstate.Key to a *shared[*partition.Report].
	partitions *lru.Cache
}

// connect fails if the ReplicaSet cannot be read, or if the brokers do not accept a principal that the flags name.
func connect(ctx context.Context, s *session.Session, name, principal string) (*reports, error) {
	r := &reports{
		bounded:   func() (context.Context, context.CancelFunc) { return s.WithTimeout(ctx) },
		principal: principal, partitions: lru.New(maxTimelines),
	}
	bounded, cancel := r.bounded()
	defer cancel()
	var err error
	if r.cluster, err = s.Connect(bounded, name); err != nil {
		return nil, err
	}
	r.kafka = newKafka(s, r.cluster.ReplicaSet.Name)
	if principal != "" {
		client, err := r.kafka.acquire(bounded)
		if err != nil {
			return nil, err
		}
		client.reads.Done()
	}
	reader := status.NewReader(r.cluster)
	r.status = share(r, statusMaxAge, func(ctx context.Context) (*status.Snapshot, error) { return r.readStatus(ctx, reader) })
	return r, nil
}

func share[T any](r *reports, maxAge time.Duration, read func(context.Context) (T, error)) *shared[T] {
	return &shared[T]{maxAge: maxAge, read: func() (T, error) {
		ctx, cancel := r.bounded()
		defer cancel()
		return read(ctx)
	}}
}

// close waits for a read that uses the cluster.
func (r *reports) close() {
	r.status.mu.Lock()
	defer r.status.mu.Unlock()
	r.cluster.Close()
	r.kafka.close()
}

func (r *reports) routes(price activity.Price) map[string]route {
	routes := map[string]route{"overview": r.overview, "partitions/{topic}/{index}": r.partition, "lag": r.fromKafka(lagMaxAge, readLag)}
	for _, by := range []activity.Subject{activity.Brokers, activity.Topics, activity.Clients, activity.Users, activity.Groups} {
		routes["top/"+string(by)] = r.fromKafka(loadMaxAge, readTop(by))
	}
	for _, by := range []activity.Subject{activity.Topics, activity.Clients} {
		routes["zones/"+string(by)] = r.fromKafka(loadMaxAge, readZones(by, price))
	}
	return routes
}

// fromKafka returns a route for a report that the brokers limit to what the Kafka client may see.
func (r *reports) fromKafka(maxAge time.Duration, read func(context.Context, *kgo.Client) (any, error)) route {
	report := share(r, maxAge, func(ctx context.Context) (any, error) { return withKafka(ctx, r.kafka, read) })
	return func(*http.Request) (any, error) { return report.get() }
}

// readStatus lets the brokers decide what a principal may see, and shows nothing if they cannot.
func (r *reports) readStatus(ctx context.Context, reader *status.Reader) (*status.Snapshot, error) {
	snapshot, err := reader.Read(ctx)
	if err != nil || r.principal == "" || r.cluster.Tenant() != "" {
		return snapshot, err
	}
	ctx, cancel := context.WithTimeout(ctx, session.NodeTimeout)
	defer cancel()
	described, err := withKafka(ctx, r.kafka, func(ctx context.Context, client *kgo.Client) (*kmsg.MetadataResponse, error) {
		return kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
	})
	if err != nil {
		return nil, fmt.Errorf("list the topics of %s: %w", r.principal, err)
	}
	return snapshot.Restrict(partitionstate.OfResponse(described)), nil
}

func (r *reports) overview(*http.Request) (any, error) {
	snapshot, err := r.status.get()
	if err != nil {
		return nil, err
	}
	return overviewOf(snapshot, r.principal), nil
}

func (r *reports) partition(request *http.Request) (any, error) {
	snapshot, err := r.status.get()
	if err != nil {
		return nil, err
	}
	key, err := findPartition(snapshot, r.principal, request.PathValue("topic"), request.PathValue("index"))
	if err != nil {
		return nil, err
	}
	report, found := r.partitions.Get(key)
	if !found {
		reader := partition.NewReader(r.cluster, key)
		report = share(r, partitionMaxAge, func(ctx context.Context) (*partition.Report, error) {
			latest, err := r.status.get()
			if err != nil {
				return nil, err
			}
			return reader.Read(ctx, &latest.Inventory)
		})
		r.partitions.Add(key, report)
	}
	return report.(*shared[*partition.Report]).get()
}

// findPartition gives the same error for a partition that does not exist and one that the principal may not see.
func findPartition(s *status.Snapshot, principal, topic, index string) (partitionstate.Key, error) {
	number, err := strconv.ParseUint(index, 10, 31)
	key := partitionstate.Key{Topic: topic, Index: int32(number)}
	switch {
	case err != nil:
		return key, notFoundError{fmt.Errorf("%q is not the index of a partition", index)}
	case slices.ContainsFunc(s.States, func(state partitionstate.State) bool { return state.Key == key }):
		return key, nil
	case principal != "":
		return key, notFoundError{fmt.Errorf("partition %s does not exist, or %s may not describe it", key, principal)}
	case s.Metadata == nil: // The brokers may know a partition that has no object.
		return key, nil
	}
	return key, notFoundError{fmt.Errorf("partition %s does not exist; if its topic was deleted, kubectl events names the principal", key)}
}
