package replicas

import (
	"testing"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication/autoflush"
)

func TestAReplicaFollowsItsPeersHostAndTheLiveSetting(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nodetest.WithNode1)...)
	r, _ := b.hosted.get(ident.TopicPartition{Topic: nodetest.OrdersID})
	epoch := int64(1000)
	register := func(id ident.NodeID, host string) {
		epoch++
		b.Apply(&metadata.RegisterBrokerRecord{BrokerID: id, BrokerEpoch: epoch, IncarnationID: autoflush.Incarnation(ident.UUID{}, host)})
	}
	set := func(pageCache bool) {
		b.settings.Set(config.Settings{FlushPageCache: pageCache})
		b.applier.checkFlushed()
	}
	for _, step := range []struct {
		name string
		do   func()
		want bool
	}{
		{"PageCache on one host", func() { register(0, "a"); register(1, "a") }, false},
		{"Auto", func() { set(false) }, true},
		{"the peer moves away", func() { register(1, "b") }, false},
		{"the peer returns", func() { register(1, "a") }, true},
		{"PageCache again", func() { set(true) }, false},
	} {
		step.do()
		r.mu.Lock()
		got := r.partition.Core().FlushAlways()
		r.mu.Unlock()
		if got != step.want {
			t.Errorf("%s: the replica flushes: %t, want %t", step.name, got, step.want)
		}
	}
}
