package session

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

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

// errUnconfirmed does not wrap ErrNoQuorumLeader, because a tenant cannot tell that from isolated brokers.
var errUnconfirmed = errors.New("no broker reaches a leader of the metadata quorum, so their metadata may be stale; if this lasts, contact the cluster's administrator")

// Visible is what a tenant has instead of Metadata. Like that, it fails without a quorum leader. It is safe for concurrent use.
func (c *Cluster) Visible(ctx context.Context) (*Visible, error) {
	client, err := c.queries.get(ctx, c)
	if err != nil {
		return nil, err
	}
	m, err := Query(ctx, client, visible.MetadataQuery, struct{}{})
	if errors.Is(err, visible.ErrUnconfirmed) { // That broker may be the only one that is isolated.
		var results map[int32]NodeResult[visible.Metadata]
		if results, err = QueryBrokers(ctx, client, visible.MetadataQuery, struct{}{}); err == nil {
			return anyConfirmed(results)
		}
	}
	if err != nil {
		c.queries.close() // The next call logs in again, with the current credentials.
		return nil, fmt.Errorf("query a broker: %w", err)
	}
	return decodeVisible(m)
}

func anyConfirmed(results map[int32]NodeResult[visible.Metadata]) (*Visible, error) {
	for _, result := range results {
		if result.Err == nil {
			return decodeVisible(result.Value)
		}
	}
	return nil, errUnconfirmed
}

func decodeVisible(m visible.Metadata) (*Visible, error) {
	image, err := m.Image()
	v := &Visible{Metadata: m, Image: image}
	if err == nil && m.Tenant != nil && m.Tenant.Spec != nil {
		err = json.Unmarshal(m.Tenant.Spec, &v.Spec)
	}
	if err != nil {
		return nil, fmt.Errorf("decode a broker's metadata: %w", err)
	}
	return v, nil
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
