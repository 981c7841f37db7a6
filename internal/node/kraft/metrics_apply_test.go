package kraft

import (
	"context"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestEachStageOfApplyingMetadataIsTimedOncePerChange(t *testing.T) {
	v := newSoleVoter(t, vfs.NewMem())
	v.quorum.do(v.quorum.exec.Start)
	v.flush()
	v.publish()
	subscriber := make(blockingSubscriber)
	v.Subscribe(subscriber)
	count := func(stage prometheus.Observer) uint64 {
		registry := prometheus.NewRegistry()
		registry.MustRegister(stage.(prometheus.Histogram))
		n, _ := observed(t, registry, "highwater_metadata_apply_seconds")
		return n
	}
	apply := v.metrics.apply
	before := count(apply.image)

	v.propose(metadata.EncodeBatch(0, 0, 1000, &metadata.TopicRecord{Name: "orders", TopicID: nodetest.OrdersID}))
	v.publish()
	v.publish() // finds nothing new
	if image, broker := count(apply.image)-before, count(apply.broker); image != 1 || broker != 0 {
		t.Fatalf("before the broker ran: %d image and %d broker observations, want 1 and 0", image, broker)
	}

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); v.publisher.notifySubscribers(ctx) }()
	<-subscriber
	cancel()
	<-ended
	if n := count(apply.broker); n != 1 {
		t.Fatalf("%d broker observations, want 1", n)
	}
}
