package session

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Visible is the part of the committed metadata that the Kafka client's principal may see.
type Visible struct {
	visible.Metadata
	Image *metadata.Image
	// Spec is the part of the ReplicaSet's spec that the principal's tenant may read. It is zero without a grant.
	Spec hwv1alpha1.ReplicaSetSpec
}

// Grant returns the entry of spec.tenants for the principal's tenant.
func (v *Visible) Grant() (_ hwv1alpha1.Tenant, found bool) {
	if v.Spec.Tenants == nil || len(*v.Spec.Tenants) == 0 {
		return hwv1alpha1.Tenant{}, false
	}
	return (*v.Spec.Tenants)[0], true
}

// Visible is what a tenant has instead of Metadata. It is safe for concurrent use.
func (c *Cluster) Visible(ctx context.Context) (*Visible, error) {
	client, err := c.queries.get(ctx, c)
	if err != nil {
		return nil, err
	}
	first, err := queryVisible(ctx, client)
	if err != nil {
		c.queries.close() // The next call logs in again, with the current credentials.
		return nil, fmt.Errorf("query a broker: %w", err)
	}
	// An isolated broker does not know that it is behind, or fenced. Of 2 brokers, at least 1 is another.
	var active []int32
	for broker := range first.Image.Brokers() {
		if broker.Active() && len(active) < 2 {
			active = append(active, int32(broker.ID))
		}
	}
	newest := first
	for _, other := range EachNode(ctx, active, func(ctx context.Context, id int32) (*Visible, error) {
		return queryVisible(ctx, client.Broker(int(id)))
	}) {
		if other.Err == nil && other.Value.SnapshotID.Compare(newest.SnapshotID) > 0 {
			newest = other.Value
		}
	}
	return newest, nil
}

func queryVisible(ctx context.Context, broker kmsg.Requestor) (v *Visible, err error) {
	v = &Visible{}
	if v.Metadata, err = Query(ctx, broker, visible.MetadataQuery, struct{}{}); err == nil {
		v.Image, err = v.Metadata.Image()
	}
	if err == nil && v.Tenant != nil && v.Tenant.Spec != nil {
		err = json.Unmarshal(v.Tenant.Spec, &v.Spec)
	}
	return v, err
}

// PartitionViews is Views for one partition. It also works for a tenant.
func (c *Cluster) PartitionViews(ctx context.Context, brokers []int32, p visible.Partition) Views {
	if c.Tenant() == "" {
		return c.Views(ctx, brokers, url.Values{"topic": {p.Topic}, "index": {fmt.Sprint(p.Index)}})
	}
	return EachNode(ctx, brokers, func(ctx context.Context, broker int32) (nodeapi.Broker, error) {
		client, err := c.queries.get(ctx, c)
		if err != nil {
			return nodeapi.Broker{}, err
		}
		return Query(ctx, client.Broker(int(broker)), visible.ReplicaQuery, p)
	})
}

// queryClient is the Kafka client of a Cluster's own queries. It logs in when it is first needed.
type queryClient struct {
	mu     sync.Mutex
	client *kgo.Client
}

func (q *queryClient) get(ctx context.Context, c *Cluster) (_ *kgo.Client, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.client == nil {
		c.connector = nil
		q.client, err = c.Kafka(ctx, kgo.RequestRetries(fewRetries))
		c.notices = io.Discard // A watch would repeat which User it uses.
	}
	return q.client, err
}

func (q *queryClient) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.client != nil {
		q.client.Close()
		q.client = nil
	}
}
