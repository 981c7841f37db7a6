package main

import (
	"context"
	"fmt"
	"time"
)

// newReplica measures from the reassignment until the replica is in the ISR.
func (b *bench) newReplica(ctx context.Context, c *cluster, small, large topic) error {
	var seconds [2][]float64
	for range rounds {
		for i, t := range []topic{small, large} {
			began := time.Now()
			if err := c.reassign(ctx, t, 0, 1); err != nil {
				return err
			}
			seconds[i] = append(seconds[i], time.Since(began).Seconds())
			if err := c.reassign(ctx, t, 0); err != nil {
				return err
			}
		}
	}
	short, long := median(seconds[0]), median(seconds[1])
	b.add(fmt.Sprintf("New replica in sync with %.0f GB of history", float64(large.bytes)/gigabyte), fmt.Sprintf("%.2f s", long),
		fmt.Sprintf("%.2f s with 1 GB", short), "the same, within 25%", long <= 1.25*short)
	return nil
}
