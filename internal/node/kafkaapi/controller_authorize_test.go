package kafkaapi

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/audit"
	"github.com/highwater-io/highwater/internal/node/auth"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

var alice = wire.Principal{Type: "User", Name: "alice"}

// testController is an active controller core whose decisions are committed immediately.
type testController struct {
	*controller.Controller
	image *metadata.Image
}

// newTestController starts with an unfenced broker, the topic orders and the records.
func newTestController(t *testing.T, records ...metadata.Record) *testController {
	t.Helper()
	delta := metadata.NewDelta(metadata.Empty())
	broker := []metadata.Record{&metadata.RegisterBrokerRecord{}}
	for _, r := range slices.Concat(broker, nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nodetest.WithNode1), records) {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	c := &testController{image: delta.Image(0, 1)}
	var err error
	if c.Controller, err = controller.New(controller.Config{Random: rand.NewPCG(1, 2)}); err == nil {
		_, err = c.BecomeLeader(0, 1, c.image, 1, false)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *testController) ControllerActive() bool        { return c.Active() }
func (c *testController) DecidedImage() *metadata.Image { return c.image }

func (c *testController) HandleController(_ context.Context, request kmsg.Request, send exec.Send) {
	decision, _ := c.Handle(0, request)
	c.image = decision.Image
	send(decision.Response, false)
}

// allowAlice returns an ACL for a topic.
func allowAlice(op wire.Operation, topic, host string) *metadata.AccessControlEntryRecord {
	acl := &metadata.AccessControlEntryRecord{
		ResourceType: int8(wire.ResourceTopic), ResourceName: topic, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
		Principal: alice.String(), Host: host, Operation: int8(op), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
	}
	copy(acl.ID[:], fmt.Sprint(op, topic, host))
	return acl
}

func enforcing(committed, decided func() *metadata.Image) wire.Authorizer {
	return auth.NewAuthorizer(auth.AuthorizerOptions{Committed: committed, Decided: decided, Trail: audit.Discard()})
}

// forward sends a request of alice at 10.0.0.1 in an Envelope, and returns the Envelope's error code and the response.
func (c *testController) forward(t *testing.T, body kmsg.Request) (int16, kmsg.Response) {
	t.Helper()
	envelope := wire.NewEnvelope(wire.Header{Key: body.Key(), Version: body.GetVersion()}, body, alice, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)})
	backends := Backends{Controller: c, Authorizer: enforcing(metadata.Empty, c.DecidedImage)}
	outer, inner := roundTrip(t, backends, wire.Controller, wire.Principal{Type: "Node", Name: "1"}, envelope).(*kmsg.EnvelopeResponse), body.ResponseKind()
	if outer.ErrorCode == 0 {
		if _, err := wire.ParseResponse(outer.ResponseData, inner); err != nil {
			t.Fatal(err)
		}
	}
	return outer.ErrorCode, inner
}

func TestCreateTopicsIsAuthorizedPerTopicAndForTheCallersAddress(t *testing.T) {
	c := newTestController(t, allowAlice(wire.OpCreate, "a", "10.0.0.1"), allowAlice(wire.OpCreate, "b", "*"), allowAlice(wire.OpAlterConfigs, "b", "*"),
		allowAlice(wire.OpCreate, "c", "10.0.0.2"))
	request := &kmsg.CreateTopicsRequest{Version: 7}
	for _, name := range []string{"c", "a", "orders", "b"} {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
	}
	_, resp := c.forward(t, request)
	var got []string
	for _, topic := range resp.(*kmsg.CreateTopicsResponse).Topics {
		_, exists := c.image.Topic(topic.Topic)
		got = append(got, fmt.Sprintf("%s: error %d, exists %t, configs %t", topic.Topic, topic.ErrorCode, exists, len(topic.Configs) > 0))
	}
	want := []string{
		"a: error 0, exists true, configs false", "b: error 0, exists true, configs true",
		"c: error 29, exists false, configs false", "orders: error 29, exists true, configs false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

func TestDeleteTopicsRevealsOnlyWhatTheCallerMayDescribe(t *testing.T) {
	byID, byName := kmsg.DeleteTopicsRequestTopic{TopicID: nodetest.OrdersID}, kmsg.DeleteTopicsRequestTopic{Topic: new("orders")}
	missing := kmsg.DeleteTopicsRequestTopic{Topic: new("missing")}
	for i, c := range []struct {
		allowed wire.Operation
		entry   kmsg.DeleteTopicsRequestTopic
		want    error
		named   bool
	}{
		{wire.OpCreate, byID, kerr.TopicAuthorizationFailed, false},
		{wire.OpCreate, byName, kerr.TopicAuthorizationFailed, true},
		{wire.OpCreate, missing, kerr.TopicAuthorizationFailed, true},
		{wire.OpDescribe, byID, kerr.TopicAuthorizationFailed, true},
		{wire.OpDescribe, byName, kerr.TopicAuthorizationFailed, true},
		{wire.OpDescribe, missing, kerr.UnknownTopicOrPartition, true},
		{wire.OpDelete, byID, nil, true},
		{wire.OpDelete, byName, nil, true},
	} {
		controller := newTestController(t, allowAlice(c.allowed, "*", "*"))
		_, resp := controller.forward(t, &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{c.entry}})
		got := resp.(*kmsg.DeleteTopicsResponse).Topics[0]
		_, exists := controller.image.Topic("orders")
		if kerr.ErrorForCode(got.ErrorCode) != c.want || (got.Topic != nil) != c.named || exists != (c.want != nil) { //nolint:errorlint // they are not wrapped
			t.Errorf("case %d: got %+v, and orders exists: %t", i, got, exists)
		}
	}
}

func TestInactiveVoterDoesNotAuthorizeFromItsOldACLs(t *testing.T) {
	c := newTestController(t)
	c.Resign()
	if code, _ := c.forward(t, &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"orders"}}); code != kerr.NotController.Code {
		t.Errorf("got error code %d", code)
	}
}
