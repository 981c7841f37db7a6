package controller

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// aclOverheadBytes is the memory of an ACL and its share of the indexes, without its text, if its principal has no other.
const aclOverheadBytes = 640

// maxACLComparisons bounds the filters of a DeleteAcls request times the ACLs, and so how long it occupies the controller.
const maxACLComparisons = 50_000_000

// CreateACLs (30) adds ACLs. One that checkNewACL rejects fails alone, and one that exists already succeeds. The others are
// created together, or all get POLICY_VIOLATION if they exceed one batch or MaxACLBytes.
func (c *Controller) CreateACLs(now ident.Instant, request *kmsg.CreateACLsRequest) Decision {
	response := request.ResponseKind().(*kmsg.CreateACLsResponse)
	response.Results = make([]kmsg.CreateACLsResponseResult, len(request.Creations))
	all := func(why *refusal) kmsg.Response {
		for i := range response.Results {
			response.Results[i] = kmsg.CreateACLsResponseResult{}
			why.put(&response.Results[i].ErrorCode, &response.Results[i].ErrorMessage)
		}
		return response
	}
	if !c.active {
		return notController(all(refuse(kerr.NotController, "")))
	}
	c.enter(now)
	defer c.plan()
	type creation struct {
		resource, principal, host string
		codes                     [4]int8
	}
	t, added := c.begin(), map[creation]bool{}
	for i := range request.Creations {
		e := access.ACLEntryOf(&request.Creations[i])
		if why := checkNewACL(c.appended.image, &e); why != nil {
			why.put(&response.Results[i].ErrorCode, &response.Results[i].ErrorMessage)
			continue
		}
		key := creation{e.ResourceName, e.Principal, e.Host, [...]int8{e.ResourceType, e.PatternType, e.Operation, e.PermissionType}}
		if !added[key] && !c.appended.image.HasACL(e) {
			added[key], e.ID = true, c.newACLID()
			t.add(&e)
		}
	}
	if code, why := t.refused(); code != nil {
		return c.answer(all(refuse(code, why)))
	}
	if size, limit := aclBytes(t.state().image), c.cfg.MaxACLBytes; len(added) > 0 && limit > 0 && size > limit {
		why := fmt.Sprintf("ACLs would take %d bytes, above the limit of %d; remove ACLs, use prefixes, or raise the nodes' memory limit", size, limit)
		return c.answer(all(refuse(kerr.PolicyViolation, why)))
	}
	return t.commit(response)
}

// checkNewACL accepts only an ACL that will be enforced. As in Kafka, a range that is not enabled is UNSUPPORTED_VERSION.
func checkNewACL(image *metadata.Image, e *access.ACLEntry) *refusal {
	switch err := cmp.Or(access.ValidateACL(e), access.CheckEnforceable(e, image.ACLHostRanges())); {
	case errors.Is(err, access.ErrRangesDisabled):
		return refuse(kerr.UnsupportedVersion, err.Error())
	case err != nil:
		return refuse(kerr.InvalidRequest, err.Error())
	}
	return nil
}

func hasRangeACLs(image *metadata.Image) bool {
	return slices.ContainsFunc(slices.Collect(image.ACLs()), access.NeedsRanges)
}

func aclBytes(image *metadata.Image) int64 {
	count, textBytes := image.ACLSize()
	return int64(count)*aclOverheadBytes + textBytes
}

func (c *Controller) newACLID() ident.UUID {
	for {
		id := c.newTopicID(c.appended.image)
		if _, taken := c.appended.image.ACL(id); !taken {
			return id
		}
	}
}

// DeleteACLs (31) removes the ACLs that match any of the filters, and lists them under each filter that they match. An
// invalid filter gets INVALID_REQUEST. As in Kafka, so do all filters, and nothing is removed, if the matches exceed one batch.
func (c *Controller) DeleteACLs(now ident.Instant, request *kmsg.DeleteACLsRequest) Decision {
	response := request.ResponseKind().(*kmsg.DeleteACLsResponse)
	response.Results = make([]kmsg.DeleteACLsResponseResult, len(request.Filters))
	all := func(why *refusal) kmsg.Response {
		for i := range response.Results {
			response.Results[i] = kmsg.DeleteACLsResponseResult{}
			why.put(&response.Results[i].ErrorCode, &response.Results[i].ErrorMessage)
		}
		return response
	}
	if !c.active {
		return notController(all(refuse(kerr.NotController, "")))
	}
	c.enter(now)
	defer c.plan()
	existing := slices.Collect(c.appended.image.ACLs())
	if limit := maxACLComparisons / max(1, len(existing)); len(request.Filters) > limit {
		return c.answer(all(refuse(kerr.InvalidRequest,
			fmt.Sprintf("the request has %d filters, above the limit of %d for %d ACLs; split it", len(request.Filters), limit, len(existing)))))
	}
	t, removed, matches := c.begin(), map[ident.UUID]bool{}, 0
	for i := range request.Filters {
		filter, result := (*access.ACLFilter)(&request.Filters[i]), &response.Results[i]
		if err := filter.Validate(); err != nil {
			refuse(kerr.InvalidRequest, err.Error()).put(&result.ErrorCode, &result.ErrorMessage)
			continue
		}
		for _, e := range existing {
			if !filter.Matches(e) {
				continue
			}
			if !removed[e.ID] {
				removed[e.ID] = true
				t.add(&metadata.RemoveAccessControlEntryRecord{ID: e.ID})
			}
			if matches++; matches > c.cfg.MaxRecords || !t.withinLimits() {
				return c.answer(all(refuse(kerr.InvalidRequest,
					fmt.Sprintf("the filters match more than %d ACLs, the limit of one request; use narrower filters", matches-1))))
			}
			result.MatchingACLs = append(result.MatchingACLs, deletedACL(e))
		}
	}
	return t.commit(response)
}

func deletedACL(e *access.ACLEntry) kmsg.DeleteACLsResponseResultMatchingACL {
	return kmsg.DeleteACLsResponseResultMatchingACL{
		ResourceType: kmsg.ACLResourceType(e.ResourceType), ResourceName: e.ResourceName, ResourcePatternType: kmsg.ACLResourcePatternType(e.PatternType),
		Principal: e.Principal, Host: e.Host, Operation: kmsg.ACLOperation(e.Operation), PermissionType: kmsg.ACLPermissionType(e.PermissionType),
	}
}

// DescribeACLs (29) lists the ACLs that match a filter, including all changes that were acknowledged before it.
func (c *Controller) DescribeACLs(now ident.Instant, request *kmsg.DescribeACLsRequest) Decision {
	if !c.active {
		return notController(&kmsg.DescribeACLsResponse{Version: request.Version, ErrorCode: kerr.NotController.Code})
	}
	c.enter(now)
	defer c.plan()
	return c.answer(access.DescribeACLs(c.appended.image, request))
}
