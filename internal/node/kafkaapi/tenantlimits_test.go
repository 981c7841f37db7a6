package kafkaapi

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestTenantLimitsApplyToClientsThatCannotAlterTheCluster(t *testing.T) {
	update := tenantlimit.Update(metadata.Empty(), map[string]tenantlimit.Limits{"shop.": {Partitions: new(int32(1))}})
	administrator := allowAlice(wire.OpAlter, wire.ClusterResource.Name, "*")
	administrator.ResourceType = int8(wire.ClusterResource.Type)
	for _, isAdministrator := range []bool{false, true} {
		records := append(marks.Records(nil, &update.Resources[0]), allowAlice(wire.OpCreate, "shop.a", "*"))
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
