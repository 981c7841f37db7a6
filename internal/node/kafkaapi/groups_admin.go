package kafkaapi

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
)

// listGroups lists the groups that this broker coordinates and the client may describe. It takes memory only for those.
func (h *groupHandler) listGroups(req *wire.Request) {
	body := req.Body.(*kmsg.ListGroupsRequest)
	all, states, types := req.Permits(wire.OpDescribe, wire.ClusterResource), newNameFilter(body.StatesFilter), newNameFilter(body.TypesFilter)
	eachSelected := func(f func(kmsg.ListGroupsResponseGroup)) (loading int) {
		return h.groups.Each(func(s *group.Shard) {
			for g := range s.Listed() {
				if states.matches(g.GroupState) && types.matches(g.GroupType) && (all || req.Permits(wire.OpDescribe, groupResource(g.Group))) {
					f(g)
				}
			}
		})
	}
	var bytes int64
	eachSelected(func(g kmsg.ListGroupsResponseGroup) { bytes += group.ListedBytes(g) })
	// The list exceeds the limit on responses only if a failover has overfilled the groups pool. It is sent even then, because
	// an administrator needs it to delete groups.
	if _, err := req.ReserveResponse(bytes); err != nil {
		req.Fail(err)
		return
	}
	resp := kmsg.NewPtrListGroupsResponse()
	if eachSelected(func(g kmsg.ListGroupsResponseGroup) { resp.Groups = append(resp.Groups, g) }) > 0 {
		req.Reply(&kmsg.ListGroupsResponse{ErrorCode: kerr.CoordinatorLoadInProgress.Code})
		return
	}
	slices.SortFunc(resp.Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	req.Reply(resp)
}

// nameFilter ignores case. An empty one matches everything.
type nameFilter map[string]bool

func newNameFilter(names []string) nameFilter {
	f := nameFilter{}
	for _, name := range names {
		f[strings.ToLower(strings.TrimSpace(name))] = true
	}
	return f
}

func (f nameFilter) matches(name string) bool { return len(f) == 0 || f[strings.ToLower(name)] }

func reserveDescriptions(groups Groups, req *wire.Request, ids []string) bool {
	var bytes int64
	for _, id := range ids {
		bytes += groupBytes(groups, req, id, func(s *group.Shard) int64 { return s.DescribeBytes(id) })
	}
	return reserveForState(req, bytes)
}

func (h *groupHandler) describeGroups(req *wire.Request) {
	body := req.Body.(*kmsg.DescribeGroupsRequest)
	if !reserveDescriptions(h.groups, req, body.Groups) {
		return
	}
	resp := kmsg.NewPtrDescribeGroupsResponse()
	for _, id := range body.Groups {
		d := kmsg.NewDescribeGroupsResponseGroup()
		if code := withGroup(h.groups, req, wire.OpDescribe, id, func(s *group.Shard, _ group.Time) { d = s.DescribeGroup(id, body.Version) }); code != nil {
			d.Group, d.ErrorCode = id, code.Code
		}
		if body.IncludeAuthorizedOperations && d.ErrorCode == 0 {
			d.AuthorizedOperations = groupOperations(req, id)
		}
		resp.Groups = append(resp.Groups, d)
	}
	req.Reply(resp)
}

func (h *groupHandler) consumerGroupDescribe(req *wire.Request) {
	body := req.Body.(*kmsg.ConsumerGroupDescribeRequest)
	if !reserveDescriptions(h.groups, req, body.Groups) {
		return
	}
	resp := kmsg.NewPtrConsumerGroupDescribeResponse()
	for _, id := range body.Groups {
		var d kmsg.ConsumerGroupDescribeResponseGroup
		code := withGroup(h.groups, req, wire.OpDescribe, id, func(s *group.Shard, _ group.Time) { d = s.DescribeConsumerGroup(id) })
		if code == nil && !mayDescribeAssignments(req, d.Members) {
			code = kerr.TopicAuthorizationFailed
		}
		if code != nil {
			d = kmsg.NewConsumerGroupDescribeResponseGroup()
			d.Group, d.ErrorCode = id, code.Code
		}
		if body.IncludeAuthorizedOperations && d.ErrorCode == 0 {
			d.AuthorizedOperations = groupOperations(req, id)
		}
		resp.Groups = append(resp.Groups, d)
	}
	req.Reply(resp)
}

func mayDescribeAssignments(req *wire.Request, members []kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
	for _, m := range members {
		for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
			if !mayUseTopic(req, wire.OpDescribe, t.Topic) {
				return false
			}
		}
	}
	return true
}

func (h *groupHandler) deleteGroups(req *wire.Request) {
	ids := slices.Compact(slices.Sorted(slices.Values(req.Body.(*kmsg.DeleteGroupsRequest).Groups)))
	resp := &kmsg.DeleteGroupsResponse{Groups: make([]kmsg.DeleteGroupsResponseGroup, len(ids))}
	done := countdown(len(ids)+1, func() { req.Reply(resp) })
	for i, id := range ids {
		reply := func(_ *kmsg.DeleteGroupsResponseGroup, code *kerr.Error) {
			if resp.Groups[i].Group = id; code != nil {
				resp.Groups[i].ErrorCode, resp.Groups[i].ErrorMessage = code.Code, deletionMessage(code)
			}
			done()
		}
		if code := withGroup(h.groups, req, wire.OpDelete, id, func(s *group.Shard, now group.Time) { s.DeleteGroup(now, id, reply) }); code != nil {
			reply(nil, code)
		}
	}
	done()
}

func deletionMessage(code *kerr.Error) *string {
	if code == kerr.NonEmptyGroup {
		return new("The group has members; stop its consumers, and delete it once their sessions have ended.")
	}
	return &code.Description
}
