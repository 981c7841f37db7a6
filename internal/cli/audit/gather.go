package audit

import (
	"context"
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// sample is one reading of the three sources.
type sample struct {
	metadata   *session.Metadata
	rs         *resolved.ReplicaSet
	topics     []hwv1alpha1.Topic
	partitions []hwv1alpha1.Partition
	// views has an entry for each registered broker.
	views session.Views
}

// gather reads the metadata first, because the other sources follow it.
func gather(ctx context.Context, c *session.Cluster) (*sample, error) {
	m, err := c.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("the audit needs the committed metadata: %w", err)
	}
	var stored hwv1alpha1.ReplicaSet
	if err := c.Kube.Get(ctx, c.ReplicaSet.Key(), &stored); err != nil {
		return nil, fmt.Errorf("read ReplicaSet %s: %w", c.ReplicaSet.Name, err)
	}
	s := &sample{metadata: m, rs: omission.InForce(&stored)}
	if s.topics, err = session.Topics(ctx, c.Kube, s.rs); err != nil {
		return nil, err
	}
	if s.partitions, err = session.Partitions(ctx, c.Kube, s.rs); err != nil {
		return nil, err
	}
	var brokers []int32
	for broker := range m.Image.Brokers() {
		brokers = append(brokers, int32(broker.ID))
	}
	s.views = c.Views(ctx, brokers, nil)
	return s, nil
}
