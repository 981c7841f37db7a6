package source

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const maxGroupsPerRequest = 50

// batchedOffsetFetch is the first version of OffsetFetch for several groups (KIP-709).
const batchedOffsetFetch = 8

// Group is a consumer group or a share group.
type Group struct {
	ID    string
	Share bool
}

// Offset is a consumer group's committed offset, or a share group's start offset.
type Offset struct {
	Topic     string
	Partition int32
	Offset    int64
	Metadata  string
	// Unstable means that an open transaction has an offset for the partition. The other fields are then unset.
	Unstable bool
}

// ListGroups returns the selected groups that a broker coordinates.
func ListGroups(
	ctx context.Context, c *Conn, selected func(id string) bool,
) (groups []Group, rejected *nodeapi.MirrorProblem) {
	problem := Do(ctx, c, kmsg.NewPtrListGroupsRequest(), func(r *kmsg.ListGroupsResponse) {
		rejected = ProblemOf(r.ErrorCode, "the request for its groups")
		for _, g := range r.Groups {
			// Other types, such as those of Kafka Connect, have no offsets.
			if slices.Contains([]string{"", "consumer", "streams", "share"}, g.ProtocolType) && selected(g.Group) {
				groups = append(groups, Group{ID: g.Group, Share: g.ProtocolType == "share"})
			}
		}
	})
	return groups, cmp.Or(problem, rejected)
}

// FetchOffsets passes the groups' offsets in the selected topics to use, while their response holds its memory. A group without
// offsets has an empty entry, and one that the broker rejects has none. After a problem with one, it continues with the others.
func FetchOffsets(
	ctx context.Context, c *Conn, groups []Group, stable bool, selected func(topic string) bool,
	use func(map[Group][]Offset),
) (first *nodeapi.MirrorProblem) {
	var consumers, shares []string
	for _, g := range groups {
		if g.Share {
			shares = append(shares, g.ID)
		} else {
			consumers = append(consumers, g.ID)
		}
	}
	if len(consumers) > 0 {
		first = fetchCommits(ctx, c, consumers, stable, selected, use)
	}
	if len(shares) > 0 {
		first = cmp.Or(first, fetchStarts(ctx, c, shares, selected, use))
	}
	return first
}

func fetchCommits(
	ctx context.Context, c *Conn, ids []string, stable bool, selected func(topic string) bool,
	use func(map[Group][]Offset),
) *nodeapi.MirrorProblem {
	version, first := c.Version(ctx, kmsg.OffsetFetch)
	if first != nil {
		return first
	}
	size := 1
	if version >= batchedOffsetFetch {
		size = maxGroupsPerRequest
	}
	for chunk := range slices.Chunk(ids, size) {
		request := &kmsg.OffsetFetchRequest{Version: version, Group: chunk[0], RequireStable: stable}
		for _, id := range chunk {
			request.Groups = append(request.Groups, kmsg.OffsetFetchRequestGroup{Group: id})
		}
		if problem := Do(ctx, c, request, func(r *kmsg.OffsetFetchResponse) {
			groups, problem := parseOffsets(r, chunk, selected)
			first = cmp.Or(first, problem)
			use(groups)
		}); problem != nil {
			return problem
		}
	}
	return first
}

func parseOffsets(
	r *kmsg.OffsetFetchResponse, ids []string, selected func(topic string) bool,
) (map[Group][]Offset, *nodeapi.MirrorProblem) {
	const subject = "the request for a group's offsets"
	groups, first := map[Group][]Offset{}, (*nodeapi.MirrorProblem)(nil)
	begin := func(id string, code int16) {
		if code != 0 && code != kerr.GroupIDNotFound.Code {
			first = cmp.Or(first, ProblemOf(code, subject))
		} else if slices.Contains(ids, id) {
			groups[Group{ID: id}] = nil
		}
	}
	add := func(id, topic string, p kmsg.OffsetFetchResponseTopicPartition) {
		o := Offset{Topic: topic, Partition: p.Partition, Offset: p.Offset, Unstable: p.ErrorCode == kerr.UnstableOffsetCommit.Code}
		if p.Metadata != nil {
			o.Metadata = *p.Metadata
		}
		switch {
		case !selected(topic) || !slices.Contains(ids, id):
		case o.Unstable || p.ErrorCode == 0 && p.Offset >= 0:
			groups[Group{ID: id}] = append(groups[Group{ID: id}], o)
		default:
			first = cmp.Or(first, ProblemOf(p.ErrorCode, subject))
		}
	}
	if r.Version < batchedOffsetFetch {
		begin(ids[0], r.ErrorCode)
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			add(ids[0], t.Topic, p)
		}
	}
	for _, g := range r.Groups {
		begin(g.Group, g.ErrorCode)
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				add(g.Group, t.Topic, kmsg.OffsetFetchResponseTopicPartition(p))
			}
		}
	}
	return groups, first
}
