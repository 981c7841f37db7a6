package kafkaapi

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
)

// allowIf is an Authorizer.
type allowIf func(wire.Operation, wire.Resource) bool

func (f allowIf) Authorize(_ wire.Principal, op wire.Operation, on wire.Resource) bool {
	return f(op, on)
}

var (
	allowAll   = allowIf(func(wire.Operation, wire.Resource) bool { return true })
	offsetsID  = nodetest.UUID(4, 1)
	anUnusedID = nodetest.UUID(4, 2)
)

func newMetadataTest(t *testing.T) *testBroker {
	b := newFetchTest(t)
	b.Apply(nodetest.TopicRecords("__consumer_offsets", offsetsID, 1, nil)...)
	return b
}

func (b *testBroker) metadataFor(t *testing.T, authorizer wire.Authorizer, req *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	return roundTrip(t, Backends{Broker: b.Broker, Authorizer: authorizer}, wire.External, wire.Anonymous, req).(*kmsg.MetadataResponse)
}

func topicsNamed(names ...string) (topics []kmsg.MetadataRequestTopic) {
	for _, name := range names {
		topics = append(topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return topics
}

// topicSummary has the name, error code and internal flag of each topic.
func topicSummary(resp *kmsg.MetadataResponse) string {
	var texts []string
	for _, topic := range resp.Topics {
		text := "null"
		if topic.Topic != nil {
			text = *topic.Topic
		}
		text += fmt.Sprint(":", topic.ErrorCode)
		if topic.IsInternal {
			text += ":internal"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, " ")
}

func TestMetadataResolvesTopicsAsKafkaDoes(t *testing.T) {
	b := newMetadataTest(t)
	noDescribe := allowIf(func(op wire.Operation, _ wire.Resource) bool { return op != wire.OpDescribe })
	type topics = []kmsg.MetadataRequestTopic
	for name, c := range map[string]struct {
		version    int16
		topics     topics
		authorizer allowIf
		want       string
	}{
		"all":                   {12, nil, allowAll, "__consumer_offsets:0:internal orders:0"},
		"names":                 {12, topicsNamed("orders", "new", "a b", "", "orders"), allowAll, "orders:0 new:3 a b:17 :17"},
		"id from Java":          {12, topics{{Topic: new(""), TopicID: nodetest.OrdersID}}, allowAll, "orders:0"},
		"id twice":              {13, topics{{TopicID: offsetsID}, {Topic: new("x"), TopicID: offsetsID}}, allowAll, "__consumer_offsets:0:internal"},
		"an id hides names":     {12, topics{{Topic: new("orders")}, {Topic: new("orders"), TopicID: anUnusedID}}, allowAll, "null:100"},
		"neither name nor id":   {12, topics{{}}, allowAll, "null:42"},
		"id before version 12":  {11, topics{{TopicID: nodetest.OrdersID}, {Topic: new("orders")}}, allowAll, ":42 orders:42"},
		"unauthorized id":       {12, topics{{TopicID: nodetest.OrdersID}}, noDescribe, "null:29"},
		"existence is not told": {12, topicsNamed("orders", "new"), noDescribe, "orders:29 new:29"},
	} {
		if got := topicSummary(b.metadataFor(t, c.authorizer, &kmsg.MetadataRequest{Version: c.version, Topics: c.topics})); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAuthorizedOperationsAreReportedOnRequest(t *testing.T) {
	b := newMetadataTest(t)
	req := &kmsg.MetadataRequest{Version: 10, Topics: topicsNamed("orders")}
	expect := func(authorizer allowIf, topic, cluster int32) {
		t.Helper()
		if resp := b.metadataFor(t, authorizer, req); resp.Topics[0].AuthorizedOperations != topic || resp.AuthorizedOperations != cluster {
			t.Errorf("topic %d, cluster %d; want %d, %d", resp.Topics[0].AuthorizedOperations, resp.AuthorizedOperations, topic, cluster)
		}
	}
	expect(allowAll, -1<<31, -1<<31)
	req.IncludeTopicAuthorizedOperations, req.IncludeClusterAuthorizedOperations = true, true
	expect(allowAll, 3576, 8096)
	expect(func(op wire.Operation, _ wire.Resource) bool { return op == wire.OpDescribe }, 256, 256)
}

func TestDescribeClusterChecksTheEndpointType(t *testing.T) {
	b := newMetadataTest(t)
	for endpointType, want := range map[int8]int16{0: kerr.UnsupportedEndpointType.Code, 1: 0, 2: kerr.MismatchedEndpointType.Code} {
		req := &kmsg.DescribeClusterRequest{Version: 2, EndpointType: endpointType, IncludeClusterAuthorizedOperations: true}
		resp := (<-b.Send(t.Context(), req)).(*kmsg.DescribeClusterResponse)
		if ok := want == 0; resp.ErrorCode != want || (resp.ClusterID != "") != ok || (resp.ControllerID == 0) != ok || (resp.ClusterAuthorizedOperations == 8096) != ok {
			t.Errorf("endpoint type %d: %+v", endpointType, resp)
		}
	}
}

func TestClientsCannotProduceToAnInternalTopic(t *testing.T) {
	b := newMetadataTest(t)
	for index, want := range []*kerr.Error{kerr.InvalidTopicException, kerr.UnknownTopicOrPartition} {
		if got := b.Write("__consumer_offsets", int32(index), offsetsID, "v"); got.ErrorCode != want.Code {
			t.Errorf("partition %d: error code %d, want %d", index, got.ErrorCode, want.Code)
		}
	}
}

// fakeCreations replaces the controller of a topicCreator, and returns a getter of the names that it was asked for.
func fakeCreations(c *topicCreator, respond func(name string) (*kerr.Error, error)) func() []string {
	var mu sync.Mutex
	var names []string
	c.send = func(request kmsg.Request) (kmsg.Response, error) {
		header, body, _, err := wire.OpenEnvelope(request.(*kmsg.EnvelopeRequest), wire.TableFor(wire.Controller))
		if err != nil {
			return nil, err
		}
		topic := kmsg.CreateTopicsResponseTopic{Topic: body.(*kmsg.CreateTopicsRequest).Topics[0].Topic}
		mu.Lock()
		defer mu.Unlock()
		names = append(names, topic.Topic)
		code, err := respond(topic.Topic)
		if code != nil {
			topic.ErrorCode = code.Code
		}
		resp := &kmsg.CreateTopicsResponse{Version: header.Version, Topics: []kmsg.CreateTopicsResponseTopic{topic}}
		return &kmsg.EnvelopeResponse{ResponseData: wire.AppendResponse(nil, header, resp)}, err
	}
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(names)
	}
}

func succeed(string) (*kerr.Error, error) { return nil, nil }

func (c *topicCreator) idle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queue) == 0 && len(c.queued) == 0
}

func TestMetadataCreatesOnlyWhatItMay(t *testing.T) {
	b := newMetadataTest(t)
	createOn := func(kind wire.ResourceType, name string) allowIf {
		return func(op wire.Operation, on wire.Resource) bool {
			return op != wire.OpCreate || on == wire.Resource{Type: kind, Name: name}
		}
	}
	for name, c := range map[string]struct {
		enabled, allow bool
		version        int16
		authorizer     allowIf
		names          []string
		want           string
		created        []string
	}{
		"allowed":            {true, true, 12, allowAll, []string{"orders", "a", "a", "b"}, "orders:0 a:3 b:3", []string{"a", "b"}},
		"disabled":           {false, true, 12, createOn(0, ""), []string{"a"}, "a:3", nil},
		"declined":           {true, false, 4, allowAll, []string{"a"}, "a:3", nil},
		"before the flag":    {true, false, 3, allowAll, []string{"a"}, "a:3", []string{"a"}},
		"invalid names":      {true, true, 12, allowAll, []string{"..", "a/b"}, "..:17 a/b:17", nil},
		"reserved names":     {true, true, 12, allowAll, []string{"__transaction_state", ident.MetadataTopic}, "__transaction_state:3:internal __cluster_metadata:3", nil},
		"cluster permission": {true, true, 12, createOn(wire.ResourceCluster, wire.ClusterResource.Name), []string{"a"}, "a:3", []string{"a"}},
		"topic permission":   {true, true, 12, createOn(wire.ResourceTopic, "a"), []string{"a", "b"}, "a:3 b:29", []string{"a"}},
	} {
		b.options.Settings.Set(config.Settings{AutoCreateTopics: c.enabled})
		created := fakeCreations(b.metadata.creator, succeed)
		got := topicSummary(b.metadataFor(t, c.authorizer, &kmsg.MetadataRequest{Version: c.version, AllowAutoTopicCreation: c.allow, Topics: topicsNamed(c.names...)}))
		nodetest.Eventually(t, "the queue is empty", b.metadata.creator.idle)
		if got != c.want || !slices.Equal(created(), c.created) {
			t.Errorf("%s: got %q and created %v, want %q and %v", name, got, created(), c.want, c.created)
		}
	}
}

func TestMetadataLeavesTheOffsetsTopicToTheCoordinator(t *testing.T) {
	b := newFetchTest(t)
	b.options.Settings.Set(config.Settings{AutoCreateTopics: true})
	created := fakeCreations(b.metadata.creator, succeed)
	b.metadataFor(t, allowAll, &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true, Topics: topicsNamed("__consumer_offsets")})
	if nodetest.Eventually(t, "the queue is empty", b.metadata.creator.idle); len(created()) > 0 {
		t.Errorf("created %v", created())
	}
}

func TestAutomaticCreationIsBounded(t *testing.T) {
	logger := newTestBroker(t).logger
	synctest.Test(t, func(t *testing.T) {
		c := newTopicCreator(BrokerOptions{Logger: logger})
		created := fakeCreations(c, func(string) (*kerr.Error, error) { return kerr.InvalidReplicationFactor, nil })
		for i := range 3 * maxQueuedTopics {
			c.request(fmt.Sprint("topic-", i/2), &wire.Request{})
		}
		expect := func(after time.Duration, want int) {
			t.Helper()
			virtualtime.Sleep(after)
			if synctest.Wait(); len(created()) != want {
				t.Fatalf("%d requests, want %d", len(created()), want)
			}
		}
		expect(time.Second-time.Millisecond, 100)
		expect(time.Minute, maxQueuedTopics)

		created = fakeCreations(c, succeed)
		c.request("topic-0", &wire.Request{})
		expect(time.Minute, 1) // a failed creation can be repeated

		created = fakeCreations(c, func(string) (*kerr.Error, error) { return nil, ctrlclient.ErrNoController })
		c.request("a", &wire.Request{})
		c.request("b", &wire.Request{})
		expect(time.Minute, 1) // the queue is dropped
		if !c.idle() {
			t.Error("topics are still queued")
		}
	})
}
