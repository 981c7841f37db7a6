package groups

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// observedAges has the leaders' responses for the lag in time.
type observedAges struct {
	known   nodeapi.Ages
	unknown nodeapi.AgeErrors
}

func queryAges(ctx context.Context, client *kgo.Client, positions []nodeapi.Position) observedAges {
	ages := observedAges{nodeapi.Ages{}, nodeapi.AgeErrors{}}
	for _, request := range nodeapi.AgeRequests(positions) {
		for _, shard := range client.RequestSharded(ctx, request) {
			if response, ok := shard.Resp.(*kmsg.ListOffsetsResponse); ok && shard.Err == nil {
				ages.known.Add(response)
				ages.unknown.Add(response)
			} else if failed, ok := shard.Req.(*kmsg.ListOffsetsRequest); ok {
				ages.unknown.AddFailure(failed, shard.Err)
			}
		}
	}
	return ages
}

// ageGaps has the partitions whose lag in time is unknown, by cause.
type ageGaps map[string]kadm.TopicsSet

// seconds returns the lag in time at a position that has the given lag in records, or nil if either is unknown. It adds
// an unknown age to gaps.
func (a observedAges) seconds(p nodeapi.Position, lag *int64, gaps ageGaps) *float64 {
	switch age, known := a.known[p]; {
	case lag == nil:
		return nil
	case *lag == 0:
		return new(float64)
	case known:
		return new(age.Seconds())
	}
	cause := a.unknown.Of(p).Error()
	partitions := gaps[cause]
	partitions.Add(p.Topic, p.Partition)
	gaps[cause] = partitions
	return nil
}

func (g ageGaps) notes() (notes []string) {
	for _, cause := range slices.Sorted(maps.Keys(g)) {
		notes = append(notes, fmt.Sprintf("the lag time of %s is unknown: %s", assignmentText(byTopic(g[cause])), cause))
	}
	return notes
}

func printNotes(w io.Writer, notes []string) {
	for _, note := range notes {
		fmt.Fprintln(w, "note:", session.Text(note))
	}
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
