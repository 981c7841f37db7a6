package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/test/nodes"
)

// ReplicaFetches returns how many fetches of followers the nodes have served. It is 0 for other systems than Highwater.
func (c *Cluster) ReplicaFetches(ctx context.Context) (int64, error) {
	return c.sum(ctx, `highwater_request_seconds_count{api="Fetch",listener="INTERNAL"}`)
}

// ISRShrinks returns how many replicas have left an ISR, for any reason. It is 0 for other systems than Highwater.
func (c *Cluster) ISRShrinks(ctx context.Context) (int64, error) {
	return c.sum(ctx, "highwater_isr_shrinks_total{")
}

// sum adds up the series that start with a prefix, over all nodes.
func (c *Cluster) sum(ctx context.Context, prefixes ...string) (total int64, _ error) {
	for _, n := range c.Nodes {
		if n.Metrics == "" {
			continue
		}
		text, err := nodes.Scrape(ctx, n.Metrics)
		if err != nil {
			return 0, err
		}
		for line := range strings.Lines(text) {
			if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(line, prefix) }) {
				continue
			}
			fields := strings.Fields(line)
			value, err := strconv.ParseFloat(fields[len(fields)-1], 64)
			if err != nil {
				return 0, fmt.Errorf("parse a metric of node %d: %w", n.ID, err)
			}
			total += int64(value)
		}
	}
	return total, nil
}
