package source

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ACLs lists all ACLs, or none and a problem.
func (c *Cluster) ACLs(ctx context.Context) (all nodeapi.MirrorACLs) {
	build := func() kmsg.Request {
		return &kmsg.DescribeACLsRequest{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}
	}
	if problem := Any(ctx, c, build, func(r *kmsg.DescribeACLsResponse) { all = parseACLs(r) }); problem != nil {
		return nodeapi.MirrorACLs{Problem: problem}
	}
	return all
}

func parseACLs(r *kmsg.DescribeACLsResponse) (all nodeapi.MirrorACLs) {
	switch r.ErrorCode {
	case 0:
	case kerr.SecurityDisabled.Code:
		return nodeapi.MirrorACLs{Disabled: true}
	case kerr.ClusterAuthorizationFailed.Code:
		return nodeapi.MirrorACLs{Problem: nodeapi.Problemf(nodeapi.MirrorDenied,
			"the source rejected the request for its ACLs; allow the Mirror's principal to Describe the cluster")}
	default:
		return nodeapi.MirrorACLs{Problem: ProblemOf(r.ErrorCode, "the request for its ACLs")}
	}
	var bytes int
	for _, resource := range r.Resources {
		for _, acl := range resource.ACLs {
			if bytes += len(resource.ResourceName) + len(acl.Principal) + len(acl.Host); bytes > nodeapi.MaxSourceACLBytes || len(all.ACLs) == nodeapi.MaxSourceACLs {
				return nodeapi.MirrorACLs{Problem: nodeapi.Problemf(nodeapi.MirrorInvalid,
					"the source has more than %d ACLs or %d MiB of them; compare them with the output of highwater import", nodeapi.MaxSourceACLs, nodeapi.MaxSourceACLBytes>>20)}
			}
			all.ACLs = append(all.ACLs, nodeapi.SourceACL{
				Resource: int8(resource.ResourceType), Name: resource.ResourceName, Pattern: int8(resource.ResourcePatternType),
				Principal: acl.Principal, Host: acl.Host, Operation: int8(acl.Operation), Permission: int8(acl.PermissionType),
			})
		}
	}
	return all
}
