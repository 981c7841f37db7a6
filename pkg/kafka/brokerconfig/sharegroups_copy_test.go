package brokerconfig

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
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

func TestACopyKeepsTheConfigsThatAUserHasSpecified(t *testing.T) {
	mark := marks.SpecifyRequest(metadata.Empty(), "jobs", map[string]string{shareDeliveries.name: "8", shareLock.name: "20000"})
	records := marks.Records(nil, &mark.Resources[0])
	// The lock duration was changed after its User had been deleted.
	for name, value := range map[string]string{shareDeliveries.name: "8", shareLock.name: "25000", shareReset: "earliest"} {
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceGroup, ResourceName: "jobs", Name: name, Value: &value})
	}
	delta := metadata.NewDelta(metadata.Empty())
	for _, record := range records {
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
	}
	var source []Entry
	for name, value := range map[string]string{shareDeliveries.name: "3", shareLock.name: "40000", shareReset: "latest"} {
		source = append(source, Entry{Name: name, Value: &value, Source: kmsg.ConfigSourceGroupConfig})
	}
	got, err := DeliveryChanges(delta.Image(0, 0), "jobs", source)
	if want := map[string]string{shareLock.name: "40000", shareReset: "latest"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}
