package kafkaapi

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// askAs routes a request under the broker's ACLs.
func (b *testBroker) askAs(t *testing.T, principal wire.Principal, body kmsg.Request) kmsg.Response {
	t.Helper()
	return roundTrip(t, Backends{Broker: b.Broker, Authorizer: enforcing(b.replicas.Image, metadata.Empty)}, wire.External, principal, body)
}

func TestDenialDoesNotRevealWhetherATopicExists(t *testing.T) {
	with, without := newFetchTest(t), newTestBroker(t)
	for _, key := range []kmsg.Key{
		kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DeleteRecords, kmsg.Metadata, kmsg.DescribeTopicPartitions,
		kmsg.DescribeProducers, kmsg.DescribeConfigs,
	} {
		body := sampleRequest(routeKey{wire.External, key})
		switch body := body.(type) { // the last versions with names
		case *kmsg.ProduceRequest:
			body.Version, body.Topics[0].Topic = 12, "orders"
		case *kmsg.FetchRequest:
			body.Version, body.Topics[0].Topic, body.SessionEpoch = 12, "orders", -1
		}
		exists, missing := with.askAs(t, alice, body), without.askAs(t, alice, body)
		if m, ok := exists.(*kmsg.MetadataResponse); ok {
			m.Brokers, m.ControllerID = nil, -1
		}
		if !hasCode(exists, kerr.TopicAuthorizationFailed) || !reflect.DeepEqual(exists, missing) {
			t.Errorf("%s: %+v for a topic that exists, %+v otherwise", key.Name(), exists, missing)
		}
	}
}

func TestRemovingArchivedRecordsNeedsReadOnTheirTopicAndGroup(t *testing.T) {
	b := newFetchTest(t)
	request := share.RedrivenRequest("g", []share.Archived{{Topic: nodetest.OrdersID}})
	if response := b.askAs(t, alice, request); !hasCode(response, kerr.TopicAuthorizationFailed) {
		t.Errorf("without ACLs: %+v", response)
	}
	b.Apply(allowAlice(wire.OpRead, "orders", "*"))
	if response := b.askAs(t, alice, request); !hasCode(response, kerr.GroupAuthorizationFailed) {
		t.Errorf("with Read on the topic: %+v", response)
	}
}

func TestFetchSessionNoticesARevokedACL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSessionTest(t, 2, -1)
		read := allowAlice(wire.OpRead, "orders", "*")
		read.Principal = wire.Anonymous.String()
		s.Apply(read)
		if idle := s.askAs(t, wire.Anonymous, s.session.Request(0, nil)); hasCode(idle, kerr.TopicAuthorizationFailed) {
			t.Fatalf("with the ACL: %+v", idle)
		}
		delayed := make(chan kmsg.Response)
		go func() { delayed <- s.askAs(t, wire.Anonymous, s.session.Request(time.Hour, nil)) }()
		synctest.Wait()
		s.Apply(&metadata.RemoveAccessControlEntryRecord{ID: read.ID})
		s.MustWrite("orders", 0, nodetest.OrdersID, "v")
		if p := nodetest.FetchedPartitions(t, <-delayed)[0]; p.ErrorCode != kerr.TopicAuthorizationFailed.Code || len(p.RecordBatches) > 0 {
			t.Errorf("the delayed fetch got %+v", p)
		}
		if p := nodetest.FetchedPartitions(t, s.askAs(t, wire.Anonymous, s.session.Request(0, nil)))[1]; p.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			t.Errorf("the idle partition got %+v", p)
		}
	})
}

func TestWritingToAnyTopicAllowsAProducerID(t *testing.T) {
	b := newTestBroker(t)
	b.producerIDs.next, b.producerIDs.end = 0, 10
	for _, c := range []struct {
		op   wire.Operation
		want int16
	}{{wire.OpRead, kerr.ClusterAuthorizationFailed.Code}, {wire.OpWrite, 0}} {
		b.Apply(allowAlice(c.op, "absent", "*"))
		if resp := b.askAs(t, alice, &kmsg.InitProducerIDRequest{ProducerID: -1, ProducerEpoch: -1}).(*kmsg.InitProducerIDResponse); resp.ErrorCode != c.want {
			t.Errorf("with operation %d: %+v", c.op, resp)
		}
	}
}

func TestOnlyPeersUseTheACLAPIsWhileAuthorizationIsOff(t *testing.T) {
	backends := Backends{Broker: newTestBroker(t).Broker, Controller: newTestController(t)}
	for _, key := range []kmsg.Key{kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.DescribeACLs} {
		for listener, want := range map[wire.Listener]*kerr.Error{wire.External: kerr.SecurityDisabled, wire.Controller: kerr.InvalidRequest} {
			if resp := roundTrip(t, backends, listener, wire.Anonymous, sampleRequest(routeKey{listener, key})); !hasCode(resp, want) {
				t.Errorf("%s on %s: %+v", key.Name(), listener, resp)
			}
		}
	}
}
