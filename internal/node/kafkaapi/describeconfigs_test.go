package kafkaapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func describeRequest(kind kmsg.ConfigResourceType, name string, keys ...string) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{
		Version: 4, IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: keys}},
	}
}

func (b *testBroker) describe(req *kmsg.DescribeConfigsRequest) kmsg.DescribeConfigsResponseResource {
	return (<-b.Send(b.T.Context(), req)).(*kmsg.DescribeConfigsResponse).Resources[0]
}

// configLines formats each config as "name=value@source type [read-only] synonyms...".
func configLines(configs []kmsg.DescribeConfigsResponseResourceConfig) (lines []string) {
	setting := func(name string, value *string, source kmsg.ConfigSource) string {
		if value == nil {
			value = new("null")
		}
		return fmt.Sprintf("%s=%s@%d", name, *value, source)
	}
	for _, c := range configs {
		line := setting(c.Name, c.Value, c.Source) + " " + c.ConfigType.String()
		if c.ReadOnly {
			line += " read-only"
		}
		for _, s := range c.ConfigSynonyms {
			line += " " + setting(s.Name, s.Value, s.Source)
		}
		lines = append(lines, line)
	}
	return lines
}

func brokerConfigRecord(broker, name, value string) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: broker, Name: name, Value: &value}
}

func TestDescribeConfigsReportsEverySourceInOrderOfPrecedence(t *testing.T) {
	const rate = "leader.replication.throttled.rate"
	b := newBrokerWithOrders(t)
	b.options.Settings.Set(config.Settings{DefaultPartitions: 6})
	b.Apply(brokerConfigRecord("", "log.retention.ms", "30"), brokerConfigRecord("0", "log.retention.ms", "20"), brokerConfigRecord("1", "log.retention.ms", "10"),
		brokerConfigRecord("0", rate, "5"), brokerConfigRecord("0", "num.io.threads", "4"), brokerConfigRecord("0", "producer.id.expiration.ms", "7"),
		&metadata.ConfigRecord{ResourceType: metadata.ResourceGroup, ResourceName: "g", Name: "consumer.session.timeout.ms", Value: new("50000")})
	for request, want := range map[*kmsg.DescribeConfigsRequest][]string{
		describeRequest(kmsg.ConfigResourceTypeBroker, ""): {"log.retention.ms=30@3 LONG log.retention.ms=30@3"},
		describeRequest(kmsg.ConfigResourceTypeBroker, "0", "log.retention.ms", rate, "follower.replication.throttled.rate", "retention.ms", "no.such"): {
			rate + "=5@2 LONG " + rate + "=5@2",
			"log.retention.ms=20@2 LONG log.retention.ms=20@2 log.retention.ms=30@3 log.retention.ms=604800000@5",
		},
		describeRequest(kmsg.ConfigResourceTypeBroker, "0", "num.partitions", "default.replication.factor", "broker.rack", "auto.create.topics.enable"): {
			"auto.create.topics.enable=false@4 BOOLEAN read-only auto.create.topics.enable=false@4 auto.create.topics.enable=true@5",
			"broker.rack=null@5 STRING read-only",
			"default.replication.factor=1@5 INT read-only default.replication.factor=1@5",
			"num.partitions=6@4 INT read-only num.partitions=6@4 num.partitions=1@5",
		},
		describeRequest(kmsg.ConfigResourceTypeTopic, "orders", "retention.ms"): {
			"retention.ms=20@2 LONG log.retention.ms=20@2 log.retention.ms=30@3 log.retention.ms=604800000@5",
		},
		describeRequest(kmsg.ConfigResourceTypeBroker, "0", "num.io.threads", "num.network.threads", "offsets.retention.minutes", "producer.id.expiration.ms"): {
			"num.io.threads=4@2 INT num.io.threads=4@2",
			"offsets.retention.minutes=10080@5 INT read-only offsets.retention.minutes=10080@5",
			"producer.id.expiration.ms=7@2 INT producer.id.expiration.ms=7@2 producer.id.expiration.ms=86400000@5",
		},
		describeRequest(kmsg.ConfigResourceTypeGroupConfig, "g", "consumer.heartbeat.interval.ms", "consumer.session.timeout.ms", "share.auto.offset.reset"): {
			"consumer.heartbeat.interval.ms=5000@5 INT group.consumer.heartbeat.interval.ms=5000@5",
			"consumer.session.timeout.ms=50000@8 INT consumer.session.timeout.ms=50000@8 group.consumer.session.timeout.ms=45000@5",
			"share.auto.offset.reset=latest@5 STRING share.auto.offset.reset=latest@5",
		},
	} {
		if got := configLines(b.describe(request).Configs); !slices.Equal(got, want) {
			t.Errorf("%+v:\n got %q\nwant %q", request.Resources[0], got, want)
		}
	}
}

func TestDescribeConfigsOfABrokerListsEachConfigOnceWithinItsReservation(t *testing.T) {
	b := newBrokerWithOrders(t)
	padded := "1" + strings.Repeat(" ", 30_000)
	b.Apply(brokerConfigRecord("", "log.retention.ms", padded), brokerConfigRecord("0", "log.roll.ms", padded))
	for kind, name := range map[kmsg.ConfigResourceType]string{kmsg.ConfigResourceTypeBroker: "0", kmsg.ConfigResourceTypeTopic: "orders"} {
		req := describeRequest(kind, name, []string{}...)
		req.IncludeDocumentation = true
		resp := (<-b.Send(t.Context(), req)).(*kmsg.DescribeConfigsResponse)
		configs := resp.Resources[0].Configs
		for i, c := range configs {
			if i > 0 && configs[i-1].Name >= c.Name || c.Documentation == nil {
				t.Errorf("%s is repeated, out of order or undocumented", c.Name)
			}
		}
		if size, reserved := int64(len(resp.AppendTo(nil))), b.configs.describedConfigsBytes(b.Committed, req); len(configs) < 33 || size > reserved {
			t.Errorf("%s: %d configs in %d bytes, %d reserved", kind, len(configs), size, reserved)
		}
	}
}

func TestDescribeConfigsExplainsWhatItCannotDescribe(t *testing.T) {
	b := newBrokerWithOrders(t)
	for request, want := range map[*kmsg.DescribeConfigsRequest]string{
		describeRequest(kmsg.ConfigResourceTypeBroker, "1"):        "send the request to that broker",
		describeRequest(kmsg.ConfigResourceTypeBrokerLogger, "0"):  "--log-level",
		describeRequest(kmsg.ConfigResourceTypeClientMetrics, "m"): "Client metrics",
		describeRequest(kmsg.ConfigResourceTypeGroupConfig, ""):    "must not be empty",
		describeRequest(3, "x"):                                    "type 3",
	} {
		if got := b.describe(request); got.ErrorCode != kerr.InvalidRequest.Code || !strings.Contains(*got.ErrorMessage, want) {
			t.Errorf("%+v: got %+v, want INVALID_REQUEST with %q", request.Resources[0], got, want)
		}
	}
	if got := b.describe(describeRequest(kmsg.ConfigResourceTypeTopic, "a b")); got.ErrorCode != kerr.InvalidTopicException.Code {
		t.Errorf("invalid topic name: got %+v", got)
	}
}

func TestDescribeConfigsAuthorizesEachResourceType(t *testing.T) {
	b := newBrokerWithOrders(t)
	for request, want := range map[*kmsg.DescribeConfigsRequest]*kerr.Error{
		describeRequest(kmsg.ConfigResourceTypeBroker, "0"):      kerr.ClusterAuthorizationFailed,
		describeRequest(kmsg.ConfigResourceTypeGroupConfig, "g"): kerr.GroupAuthorizationFailed,
	} {
		if resp := roundTrip(t, Backends{Broker: b.Broker, Authorizer: denied(wire.OpDescribeConfigs)}, wire.External, wire.Anonymous, request); !hasCode(resp, want) {
			t.Errorf("got %+v, want %s", resp, want.Message)
		}
	}
}

func TestDescribeConfigsReportsHowTheCoordinatorCreatesItsTopic(t *testing.T) {
	b := newTestBroker(t)
	b.Register(1, 2, 3, 4, 5)
	for name, want := range map[string]int{
		"offsets.topic.num.partitions":     coordinatortopic.Partitions,
		"offsets.topic.replication.factor": coordinatortopic.ReplicationFactor,
		"offsets.topic.segment.bytes":      coordinatortopic.SegmentBytes,
	} {
		if got := *b.describe(describeRequest(kmsg.ConfigResourceTypeBroker, "0", name)).Configs[0].Value; got != fmt.Sprint(want) {
			t.Errorf("%s is %s, want %d", name, got, want)
		}
	}
}
