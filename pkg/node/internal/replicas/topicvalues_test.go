package replicas

import (
	"strconv"
	"testing"

	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/nodetest"
	"github.com/highwater-io/highwater/pkg/vfs"
)

func TestCachedTopicValuesFollowEverySource(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	sources := []metadata.ConfigRecord{
		{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: "log.retention.ms"},
		{ResourceType: metadata.ResourceBroker, ResourceName: "0", Name: "log.retention.ms"},
		{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "retention.ms"},
	}
	for ms := range maxCachedValues + 10 {
		record := sources[min(ms/2, len(sources)-1)]
		record.Value = new(strconv.Itoa(ms))
		b.Apply(&record)
		if got := b.TopicValues(b.Image(), "orders").RetentionMs; got != int64(ms) {
			t.Fatalf("retention.ms is %d after setting it to %d for %q", got, ms, record.ResourceName)
		}
	}
	b.values.mu.Lock()
	defer b.values.mu.Unlock()
	if n := len(b.values.entries); n > maxCachedValues {
		t.Errorf("the cache has %d entries", n)
	}
}
