package kafkaapi

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/wire"
)

// slowController decides only when it is told to.
type slowController struct {
	*testController
	queue []func()
}

func (c *slowController) HandleController(ctx context.Context, request kmsg.Request, send exec.Send) {
	c.queue = append(c.queue, func() { c.testController.HandleController(ctx, request, send) })
}

func TestOnePrincipalCannotFillTheBudgetForGroupConfigs(t *testing.T) {
	allow := func(user, groups string, pattern kmsg.ACLResourcePatternType) metadata.Record {
		acl := allowAlice(wire.OpAlterConfigs, groups, "*")
		acl.ResourceType, acl.PatternType, acl.Principal = int8(wire.ResourceGroup), int8(pattern), "User:"+user
		return acl
	}
	c := &slowController{testController: newTestController(t, allow("a", "a", kmsg.ACLResourcePatternTypePrefixed),
		allow("b", "b", kmsg.ACLResourcePatternTypePrefixed), allow("admin", "*", kmsg.ACLResourcePatternTypeLiteral))}
	authorizer := enforcing(c.DecidedImage, c.DecidedImage)
	router, err := NewRouter(Backends{Controller: c, Authorizer: authorizer, MaxGroupConfigBytes: 8 * brokerconfig.GroupBytes("a1")})
	if err != nil {
		t.Fatal(err)
	}
	const session = "consumer.session.timeout.ms"
	alter := func(op kmsg.IncrementalAlterConfigOp, groups ...string) kmsg.Request {
		request := &kmsg.IncrementalAlterConfigsRequest{}
		for _, name := range groups {
			request.Resources = append(request.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: session, Op: op, Value: new("60000")}},
			})
		}
		return request
	}
	replace := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "a5", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: session, Value: new("60000")}},
	}}}
	const set, remove = kmsg.IncrementalAlterConfigOpSet, kmsg.IncrementalAlterConfigOpDelete
	type step struct {
		user    string
		request kmsg.Request
		want    error
	}
	// The requests of a round are all in flight before the controller decides the first.
	for round, steps := range [][]step{
		{{"a", alter(set, "a1", "a2", "a3", "a4", "a5"), kerr.PolicyViolation}},
		{{"a", alter(set, "a1", "a2", "a3"), nil}, {"a", alter(set, "a4", "a5"), kerr.PolicyViolation}, {"a", alter(set, "a4"), nil}},
		{{"a", alter(set, "a5"), kerr.PolicyViolation}, {"a", replace, kerr.PolicyViolation}, {"a", alter(set, "a1"), nil}, {"a", alter(remove, "a5"), nil}},
		{{"b", alter(set, "b1", "b2"), nil}},
		{{"b", alter(set, "b3"), kerr.PolicyViolation}, {"admin", alter(set, "c1"), nil}},
		{{"a", alter(remove, "a1", "a2", "a3"), nil}},
		{{"a", replace, nil}},
	} {
		responses := 0
		for i, s := range steps {
			req := wire.NewRequest(t.Context(), wire.Header{Key: s.request.Key()}, s.request, wire.Principal{Type: "User", Name: s.user}, authorizer, nil)
			router.routes[routeKey{wire.Controller, kmsg.Key(req.Key)}].forwarded(req, func(resp kmsg.Response, _ bool) {
				responses++
				if got := kerr.ErrorForCode(*errorCodes(resp)[0]); got != s.want { //nolint:errorlint // they are not wrapped
					t.Errorf("round %d, request %d: got %v, want %v", round, i, got, s.want)
				}
			})
		}
		for _, decide := range c.queue {
			decide()
		}
		if c.queue = nil; responses != len(steps) || router.undecidedGroups.bytes.Len() > 0 {
			t.Fatalf("round %d: %d responses, and the reservations %v remain", round, responses, router.undecidedGroups.bytes)
		}
	}
}
