package groups

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// queryAges asks the leaders for the lag in time of positions. The result lacks those whose requests failed.
func queryAges(ctx context.Context, client *kgo.Client, positions []nodeapi.Position) nodeapi.Ages {
	ages := nodeapi.Ages{}
	for _, request := range nodeapi.AgeRequests(positions) {
		for _, shard := range client.RequestSharded(ctx, request) {
			if response, ok := shard.Resp.(*kmsg.ListOffsetsResponse); ok && shard.Err == nil {
				ages.Add(response)
			}
		}
	}
	return ages
}

// lagSeconds returns the lag in time at a position that has the given lag in records, or nil if either is unknown.
func lagSeconds(ages nodeapi.Ages, p nodeapi.Position, lag *int64) *float64 {
	switch age, known := ages[p]; {
	case lag != nil && *lag == 0:
		return new(float64)
	case lag != nil && known:
		return new(age.Seconds())
	}
	return nil
}

// longer is nil if an argument is.
func longer(a, b *float64) *float64 {
	if a == nil || b == nil {
		return nil
	}
	return new(max(*a, *b))
}

// lagTimeText formats a lag in time. A group that has no position has none.
func lagTimeText(seconds *float64, hasPosition bool) string {
	switch {
	case !hasPosition:
		return session.None
	case seconds == nil:
		return unknown
	}
	return duration.HumanDuration(time.Duration(*seconds * float64(time.Second)))
}
