package kafkaapi

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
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
	budget := 8 * brokerconfig.GroupBaseBytes("a1")
	router, err := NewRouter(Backends{Controller: c, Authorizer: authorizer, MaxGroupConfigBytes: budget})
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
		// The configs of share groups count by their size, also in a group that has others.
		{{"b", shareConfig("b1", "share.isolation.level", "read_committed"), nil}},
		{{"b", shareConfig("b1", "share.auto.offset.reset", "earliest"+strings.Repeat(" ", 200)), kerr.PolicyViolation}},
		{{"b", shareConfig("b1", "share.isolation.level", "read_committed"), nil}},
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

func shareConfig(group, name, value string) *kmsg.IncrementalAlterConfigsRequest {
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}
}

func TestDeadLetterTopicNeedsWrite(t *testing.T) {
	alterGroups := allowAlice(wire.OpAlterConfigs, "*", "*")
	alterGroups.ResourceType = int8(wire.ResourceGroup)
	c := newTestController(t, alterGroups,
		allowAlice(wire.OpWrite, "dlq.own", "*"), allowAlice(wire.OpRead, "dlq.other", "*"))
	authorizer := enforcing(c.DecidedImage, c.DecidedImage)
	router, err := NewRouter(Backends{Controller: c, Authorizer: authorizer})
	if err != nil {
		t.Fatal(err)
	}
	expect := func(request kmsg.Request, want error, topic string) {
		t.Helper()
		got := errors.New("no response")
		req := wire.NewRequest(t.Context(), wire.Header{Key: request.Key()}, request, alice, authorizer, nil)
		router.routes[routeKey{wire.Controller, kmsg.Key(req.Key)}].forwarded(req, func(resp kmsg.Response, _ bool) {
			got = kerr.ErrorForCode(*errorCodes(resp)[0])
		})
		stored := brokerconfig.ShareGroup(c.DecidedImage(), "g").DeadLetterTopic
		if !errors.Is(got, want) || stored != topic {
			t.Errorf("%T: got %v and the topic %q, want %v and %q", request, got, stored, want, topic)
		}
	}
	set := func(topic string) kmsg.Request { return shareConfig("g", brokerconfig.DeadLetterTopic, topic) }
	replace := func(topic string) kmsg.Request {
		return &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: brokerconfig.DeadLetterTopic, Value: &topic}},
		}}}
	}
	for _, request := range []func(string) kmsg.Request{set, replace} {
		expect(request("dlq.other"), kerr.TopicAuthorizationFailed, "")
		expect(request(" dlq.own "), nil, "dlq.own")
		expect(request(""), nil, "")
	}
	// Only one value of a repeated name is authorized, so the controller must reject the entry.
	repeated := shareConfig("g", brokerconfig.DeadLetterTopic, "dlq.other")
	own := shareConfig("g", brokerconfig.DeadLetterTopic, "dlq.own").Resources[0].Configs
	repeated.Resources[0].Configs = append(repeated.Resources[0].Configs, own...)
	expect(repeated, kerr.InvalidRequest, "")
}
