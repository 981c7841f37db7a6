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

// readCommittedQueues returns those of the named share groups that are read_committed. It asks for no partitions, because
// kadm does not return the tagged field with the offsets.
func readCommittedQueues(ctx context.Context, client *kgo.Client, names []string) map[string]bool {
	committed := map[string]bool{}
	for batch := range slices.Chunk(names, session.GroupsPerRequest) {
		request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		for _, name := range batch {
			request.Groups = append(request.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{
				GroupID: name, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{},
			})
		}
		for _, shard := range client.RequestSharded(ctx, request) {
			if response, ok := shard.Resp.(*kmsg.DescribeShareGroupOffsetsResponse); ok && shard.Err == nil {
				for _, g := range response.Groups {
					committed[g.GroupID] = nodeapi.IsReadCommitted(&g)
				}
			}
		}
	}
	return committed
}

// ageGaps has the partitions whose lag in time is unknown, by cause.
type ageGaps map[string]kadm.TopicsSet

// lag returns the lag in records and in time at a position that is a number of offsets behind. Unknown values are nil. It
// adds an unknown age to gaps.
func (a observedAges) lag(p nodeapi.Position, offsets *int64, gaps ageGaps) (records *int64, seconds *float64) {
	switch age, known := a.known[p]; {
	case offsets == nil:
		return nil, nil
	case *offsets == 0, a.known.AtEnd(p):
		return new(int64), new(float64)
	case known:
		return offsets, new(age.Seconds())
	}
	cause := a.unknown.Of(p).Error()
	partitions := gaps[cause]
	partitions.Add(p.Topic, p.Partition)
	gaps[cause] = partitions
	return offsets, nil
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
