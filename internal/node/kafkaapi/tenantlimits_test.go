package kafkaapi

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestTenantLimitsApplyToClientsThatCannotAlterTheCluster(t *testing.T) {
	update := tenantlimit.Update(metadata.Empty(), map[string]tenantlimit.Limits{"shop.": {Partitions: new(int32(1))}})
	administrator := allowAlice(wire.OpAlter, wire.ClusterResource.Name, "*")
	administrator.ResourceType = int8(wire.ClusterResource.Type)
	for _, isAdministrator := range []bool{false, true} {
		records := append(tenantlimit.Records(nil, &update.Resources[0]), allowAlice(wire.OpCreate, "shop.a", "*"))
		if isAdministrator {
			records = append(records, administrator)
		}
		c := newTestController(t, records...)
		_, response := c.forward(t, &kmsg.CreateTopicsRequest{
			Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "shop.a", NumPartitions: 2, ReplicationFactor: 1}},
		})
		topic := response.(*kmsg.CreateTopicsResponse).Topics[0]
		limited := topic.ErrorCode == kerr.PolicyViolation.Code && strings.Contains(*topic.ErrorMessage, "maxPartitions")
		if _, created := c.image.Topic("shop.a"); created != isAdministrator || limited == isAdministrator {
			t.Errorf("administrator %t: created %t, error %d", isAdministrator, created, topic.ErrorCode)
		}
		if code, _ := c.forward(t, tenantlimit.Update(c.image, nil)); code != kerr.InvalidRequest.Code {
			t.Errorf("administrator %t: removing the limits got error %d", isAdministrator, code)
		}
	}
}

func TestATenantsTopicIsCreatedAutomaticallyOnBehalfOfItsClient(t *testing.T) {
	b := newMetadataTest(t)
	b.options.Settings.Set(config.Settings{AutoCreateTopics: true})
	b.Apply(tenantlimit.Records(nil, &tenantlimit.Update(metadata.Empty(), map[string]tenantlimit.Limits{"shop.": {}}).Resources[0])...)
	sent := make(chan kmsg.Key, 1)
	b.metadata.creator.send = func(request kmsg.Request) (kmsg.Response, error) {
		sent <- kmsg.Key(request.Key())
		return nil, kerr.PolicyViolation
	}
	for topic, want := range map[string]kmsg.Key{"shop.a": kmsg.Envelope, "shopping": kmsg.CreateTopics} {
		b.metadataFor(t, allowAll, &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true, Topics: topicsNamed(topic)})
		if got := <-sent; got != want {
			t.Errorf("%s: sent %s, want %s", topic, got.Name(), want.Name())
		}
	}
	nodetest.Eventually(t, "the queue is empty", b.metadata.creator.idle)
}
