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

func (k *connection) UpgradeFeature(_ context.Context, name string, level int16) error {
	if err := (admin{k.cluster}).call("upgrade %s to %d", name, level); err != nil {
		return err
	}
	k.cluster.Commit(&metadata.FeatureLevelRecord{Name: name, FeatureLevel: level})
	return nil
}

func (k *connection) DisableFeature(_ context.Context, name string) error {
	if err := (admin{k.cluster}).call("disable %s", name); err != nil {
		return err
	}
	k.cluster.Commit(&metadata.FeatureLevelRecord{Name: name})
	return nil
}
