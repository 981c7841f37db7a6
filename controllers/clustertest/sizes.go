package clustertest

import (
	"context"
	"maps"

	"github.com/highwater-io/highwater/controllers/cluster"
)

// PartitionBytes changes nothing, so Calls does not list it and Refuse does not affect it.
func (k *connection) PartitionBytes(context.Context) (map[cluster.PartitionRef]int64, error) {
	c := k.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sizesErr != nil {
		return nil, c.sizesErr
	}
	return maps.Clone(c.sizes), nil
}

// TailBytes knows no tails, so a new replica of a tiered partition copies all of it.
func (k *connection) TailBytes(context.Context) map[cluster.PartitionRef]int64 { return nil }

// SetPartitionBytes sets the sizes that PartitionBytes returns.
func (c *Cluster) SetPartitionBytes(sizes map[cluster.PartitionRef]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes = maps.Clone(sizes)
}

// FailPartitionBytes makes PartitionBytes return err, until it is called with nil.
func (c *Cluster) FailPartitionBytes(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizesErr = err
}
