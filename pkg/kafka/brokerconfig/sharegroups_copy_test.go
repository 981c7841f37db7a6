package brokerconfig

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestACopiedShareGroupDeliversAsInItsSource(t *testing.T) {
	delta := metadata.NewDelta(metadata.Empty())
	for name, value := range map[string]string{DeadLetterTopic: "dlq.local", shareReset: "earliest", deadLetterCopy: "true"} {
		if err := delta.Replay(&metadata.ConfigRecord{ResourceType: metadata.ResourceGroup, ResourceName: "jobs", Name: name, Value: &value}); err != nil {
			t.Fatal(err)
		}
	}
	own := func(name, value string) Entry {
		return Entry{Name: name, Value: &value, Source: kmsg.ConfigSourceGroupConfig}
	}
	inherited := func(name, value string) Entry {
		return Entry{Name: name, Value: &value, Source: kmsg.ConfigSourceStaticBrokerConfig}
	}
	got, err := DeliveryChanges(delta.Image(0, 0), "jobs", []Entry{
		own(shareIsolation, "read_committed"), own(shareReset, "latest"), own(deadLetterCopy, "true"),
		inherited(shareDeliveries.name, "8"), inherited(shareRenew, "true"), inherited(DeadLetterTopic, ""),
		own(shareLock.name, "900000"), own(groupSession, "50000"), {Name: shareWindow.name},
	})
	if want := map[string]string{shareIsolation: "read_committed", shareReset: "latest", shareDeliveries.name: "8"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if err == nil || !strings.Contains(err.Error(), shareLock.max) {
		t.Errorf("got %v, want an error that names the bound of the lock duration", err)
	}
}
