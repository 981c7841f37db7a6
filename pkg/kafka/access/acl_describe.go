package access

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// DescribeACLs responds to DescribeAcls from an image. The response is sorted.
func DescribeACLs(image *metadata.Image, request *kmsg.DescribeACLsRequest) *kmsg.DescribeACLsResponse {
	response := request.ResponseKind().(*kmsg.DescribeACLsResponse)
	filter := ACLFilter{
		ResourceType: request.ResourceType, ResourceName: request.ResourceName, ResourcePatternType: request.ResourcePatternType,
		Principal: request.Principal, Host: request.Host, Operation: request.Operation, PermissionType: request.PermissionType,
	}
	if err := filter.Validate(); err != nil {
		response.ErrorCode, response.ErrorMessage = kerr.InvalidRequest.Code, new(err.Error())
		return response
	}
	var found []*ACLEntry
	for e := range image.ACLs() {
		if filter.Matches(e) {
			found = append(found, e)
		}
	}
	slices.SortFunc(found, func(a, b *ACLEntry) int {
		if order := comparePatterns(a, b); order != 0 {
			return order
		}
		return cmp.Or(strings.Compare(a.Principal, b.Principal), strings.Compare(a.Host, b.Host),
			cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.PermissionType, b.PermissionType))
	})
	for i, e := range found {
		if i == 0 || comparePatterns(found[i-1], e) != 0 {
			response.Resources = append(response.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: kmsg.ACLResourceType(e.ResourceType), ResourceName: e.ResourceName,
				ResourcePatternType: kmsg.ACLResourcePatternType(e.PatternType),
			})
		}
		resource := &response.Resources[len(response.Resources)-1]
		resource.ACLs = append(resource.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: e.Principal, Host: e.Host, Operation: kmsg.ACLOperation(e.Operation), PermissionType: kmsg.ACLPermissionType(e.PermissionType),
		})
	}
	return response
}

func comparePatterns(a, b *ACLEntry) int {
	return cmp.Or(cmp.Compare(a.ResourceType, b.ResourceType), strings.Compare(a.ResourceName, b.ResourceName), cmp.Compare(a.PatternType, b.PatternType))
}
