package source

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestACLsAreListedCompletelyOrNotAtAll(t *testing.T) {
	list := func(code int16, name string, count int) nodeapi.MirrorACLs {
		acl := kmsg.DescribeACLsResponseResourceACL{Principal: "User:a", Host: "*", Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeAllow}
		cluster := always(&kmsg.DescribeACLsResponse{ErrorCode: code, ErrorMessage: new(serverText), Resources: []kmsg.DescribeACLsResponseResource{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			ACLs: slices.Repeat([]kmsg.DescribeACLsResponseResourceACL{acl}, count),
		}}}).client(t, nodeapi.MirrorConfig{}).Cluster()
		defer cluster.Close()
		return cluster.ACLs(t.Context())
	}
	want := []nodeapi.SourceACL{{Resource: 2, Name: "orders", Pattern: 3, Principal: "User:a", Host: "*", Operation: 4, Permission: 3}}
	if got := list(0, "orders", 1); !slices.Equal(got.ACLs, want) || got.Problem != nil {
		t.Errorf("got %+v", got)
	}
	if got := list(kerr.SecurityDisabled.Code, "", 0); !got.Disabled || got.Problem != nil {
		t.Errorf("without an authorizer, got %+v", got)
	}
	wantProblem(t, list(kerr.ClusterAuthorizationFailed.Code, "", 0).Problem, nodeapi.MirrorDenied, "Describe the cluster")
	wantProblem(t, list(kerr.UnknownServerError.Code, "", 0).Problem, nodeapi.MirrorUnreachable, "UNKNOWN_SERVER_ERROR")
	wantProblem(t, list(0, strings.Repeat("x", 16<<10), 1<<10).Problem, nodeapi.MirrorInvalid, "8 MiB")
}
