package reserved_test

import (
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/reserved"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// A broker's envelope is rejected if Altered is true for its request. So the controller must reject all the others.
func TestNoClientAltersAReservedResource(t *testing.T) {
	c, err := controller.New(controller.Config{Random: rand.NewPCG(1, 1)})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.BecomeLeader(0, 1, metadata.Empty(), 0, false); err != nil {
		t.Fatal(err)
	}
	for _, r := range reserved.Resources {
		const name = "log.retention.ms"
		replace := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: r.Name,
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: name, Value: new("1")}},
		}}}
		decision, _ := c.Handle(0, replace)
		if response, ok := decision.Response.(*kmsg.AlterConfigsResponse); !ok || response.Resources[0].ErrorCode != kerr.InvalidRequest.Code {
			t.Errorf("AlterConfigs of %s: got %+v", r.Name, decision.Response)
		}

		alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: r.Name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: new("1")}},
		}}}
		if reserved.Altered(alter) {
			continue
		}
		decision, _ = c.Handle(0, alter)
		if response, ok := decision.Response.(*kmsg.IncrementalAlterConfigsResponse); !ok || response.Resources[0].ErrorCode != kerr.InvalidRequest.Code {
			t.Errorf("IncrementalAlterConfigs of %s: got %+v", r.Name, decision.Response)
		}
	}
}

func TestOnlyBrokerResourcesAreReserved(t *testing.T) {
	for kind, want := range map[int8]bool{metadata.ResourceBroker: true, metadata.ResourceTopic: false, metadata.ResourceGroup: false} {
		if _, got := reserved.Lookup(metadata.ConfigResource{Type: kind, Name: marks.BackupResource}); got != want {
			t.Errorf("resource type %d: got %t", kind, got)
		}
	}
}
