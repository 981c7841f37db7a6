package removal

import (
	"testing"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestMarkedNamesRoundTrip(t *testing.T) {
	for n := range 3 {
		topic, id, ok := parseMarked(markedName("my.topic-delete-7", nodetest.OrdersID, n, deleteSuffix), deleteSuffix)
		if !ok || topic != "my.topic-delete" || id != (ident.TopicPartition{Topic: nodetest.OrdersID, Index: 7}) {
			t.Errorf("%d: %q, %v, %v", n, topic, id, ok)
		}
	}
	for _, name := range []string{"orders-0", "orders-delete", "a." + nodetest.OrdersID.String() + "-delete", "orders-1." + nodetest.OrdersID.String() + "~x-delete"} {
		if _, _, ok := parseMarked(name, deleteSuffix); ok {
			t.Errorf("%s is taken for a marked directory", name)
		}
	}
}
