package source

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// fetchStarts is FetchOffsets for share groups.
func fetchStarts(
	ctx context.Context, c *Conn, ids []string, selected func(topic string) bool, use func(map[Group][]Offset),
) *nodeapi.MirrorProblem {
	_, first := c.Version(ctx, kmsg.DescribeShareGroupOffsets)
	if first != nil && c.socket != nil {
		return nodeapi.Problemf(nodeapi.MirrorInvalid, "%s does not serve the offsets of share groups; "+
			"upgrade it to Kafka 4.2, or exclude group %.100q in spec.groups", c.address, slices.Min(ids))
	} else if first != nil {
		return first
	}
	for chunk := range slices.Chunk(ids, maxGroupsPerRequest) {
		request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		for _, id := range chunk {
			request.Groups = append(request.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: id})
		}
		if problem := Do(ctx, c, request, func(r *kmsg.DescribeShareGroupOffsetsResponse) {
			groups, problem := parseStarts(r, chunk, selected)
			first = cmp.Or(first, problem)
			use(groups)
		}); problem != nil {
			return problem
		}
	}
	return first
}

// parseStarts returns 0 for a partition without a start offset. Kafka stores one only with the first acknowledgement,
// so the group may be waiting for any of the partition's records, and share.auto.offset.reset could skip them.
func parseStarts(
	r *kmsg.DescribeShareGroupOffsetsResponse, ids []string, selected func(topic string) bool,
) (map[Group][]Offset, *nodeapi.MirrorProblem) {
	const subject = "the request for a share group's offsets"
	groups, first := map[Group][]Offset{}, (*nodeapi.MirrorProblem)(nil)
	for _, g := range r.Groups {
		if !slices.Contains(ids, g.GroupID) {
			continue
		}
		if g.ErrorCode != 0 && g.ErrorCode != kerr.GroupIDNotFound.Code {
			first = cmp.Or(first, ProblemOf(g.ErrorCode, subject))
			continue
		}
		var starts []Offset
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				switch {
				case !selected(t.Topic):
				case p.ErrorCode == 0:
					starts = append(starts, Offset{Topic: t.Topic, Partition: p.Partition, Offset: max(p.StartOffset, 0)})
				default:
					first = cmp.Or(first, ProblemOf(p.ErrorCode, subject))
				}
			}
		}
		groups[Group{ID: g.GroupID, Share: true}] = starts
	}
	return groups, first
}

// DescribeGroupConfigs passes the named configs of each group to use, while their response holds its memory. After a
// problem with one group, it continues with the others.
func DescribeGroupConfigs(
	ctx context.Context, c *Cluster, ids, names []string, use func(id string, configs []kmsg.DescribeConfigsResponseResourceConfig),
) (first *nodeapi.MirrorProblem) {
	for chunk := range slices.Chunk(ids, maxGroupsPerRequest) {
		build := func() kmsg.Request {
			request := kmsg.NewPtrDescribeConfigsRequest()
			for _, id := range chunk {
				request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
					ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id, ConfigNames: names,
				})
			}
			return request
		}
		if problem := Any(ctx, c, build, func(r *kmsg.DescribeConfigsResponse) {
			for _, id := range chunk {
				switch i := slices.IndexFunc(r.Resources, func(r kmsg.DescribeConfigsResponseResource) bool { return r.ResourceName == id }); {
				case i < 0:
					first = cmp.Or(first, nodeapi.Problemf(nodeapi.MirrorInvalid, "the source did not describe the configs of share group %.100q", id))
				case r.Resources[i].ErrorCode == kerr.GroupAuthorizationFailed.Code:
					first = cmp.Or(first, nodeapi.Problemf(nodeapi.MirrorDenied, "the source rejected the request for the configs of "+
						"share group %.100q; allow the Mirror's principal to DescribeConfigs the group", id))
				case r.Resources[i].ErrorCode != 0:
					first = cmp.Or(first, ProblemOf(r.Resources[i].ErrorCode, "the request for a share group's configs"))
				default:
					use(id, r.Resources[i].Configs)
				}
			}
		}); problem != nil {
			return problem
		}
	}
	return first
}
