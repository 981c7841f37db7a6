package clustertest

import (
	"context"
	"fmt"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// SetSupportedFeatures sets what the node at address reports. A node without a call does not respond.
func (c *Cluster) SetSupportedFeatures(address string, features ...metadata.SupportedFeature) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.features[address] = features
}

func (k *connection) SupportedFeatures(_ context.Context, address string) ([]metadata.SupportedFeature, error) {
	k.cluster.mu.Lock()
	defer k.cluster.mu.Unlock()
	features, responds := k.cluster.features[address]
	if !responds {
		return nil, fmt.Errorf("connect to %s: connection refused", address)
	}
	return features, nil
}
