package node

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestQueueDeliversABatchThatIsCorruptOnTheLeaderFromAnotherReplica(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 2)
	c.createTopic("orders", 1, 2, map[string]*string{"segment.bytes": new("1048576"), "min.insync.replicas": new("1")})
	c.configureQueue(queueGroup, "share.auto.offset.reset", "earliest")
	// The first segment is sealed, and so is not served from memory.
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for _, word := range []string{"before ", "target ", "after ", "last "} {
		c.produceValue(producer, "orders", word+string(make([]byte, 400_000)))
	}
	leader := ident.NodeID(c.inSync("orders", 2).Leader)
	file, err := os.OpenFile(c.segmentsOf(leader, "orders")[0], os.O_RDWR, 0)
	c.must(err)
	defer file.Close()
	_, err = file.WriteAt([]byte("u"), int64(bytes.Index(c.content(leader, "orders"), []byte("target"))))
	c.must(err)

	if got := c.takeFromQueue(c.queueConsumer(queueGroup, "orders"), 4, kgo.AckAccept); !slices.Contains(got, "target") {
		t.Errorf("got %v", got)
	}
}
