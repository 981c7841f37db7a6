package tiered

import (
	"context"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// newReplica measures from the reassignment until the replica is in the ISR.
func (b *bench) newReplica(ctx context.Context, c *cluster, small, large topic) error {
	seconds, err := benchmark.InTurns(rounds, []topic{small, large}, func(_ int, t topic) (float64, error) {
		began := time.Now()
		if err := c.reassign(ctx, t, 0, 1); err != nil {
			return 0, err
		}
		took := time.Since(began)
		return took.Seconds(), c.reassign(ctx, t, 0)
	})
	if err != nil {
		return err
	}
	short, long := benchmark.Median(seconds[0]), benchmark.Median(seconds[1])
	b.add(fmt.Sprintf("New replica in sync with %.0f GB of history", float64(large.bytes)/gigabyte), fmt.Sprintf("%.2f s", long),
		fmt.Sprintf("%.2f s with 1 GB", short))
	b.failures.Check(long <= 1.25*short, "the longer history slows a new replica by more than 25%%")
	return nil
}
