package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
)

// boot gives brokers the boot id of a host, from their next start on.
func (c *powerCluster) boot(bootID string, ids ...ident.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		if err := os.WriteFile(c.nodes[id].config.BootIDFile, []byte(bootID), 0o644); err != nil {
			c.t.Fatal(err)
		}
	}
}

// moveTo restarts brokers on a host, one at a time.
func (c *powerCluster) moveTo(bootID string, ids ...ident.NodeID) {
	c.t.Helper()
	c.boot(bootID, ids...)
	for _, id := range ids {
		if err := c.stop(id); err != nil {
			c.t.Fatal(err)
		}
		c.start(id)
		c.waitReady(id)
	}
}

// survivors writes 100 records and commits an offset. It then crashes the host of all brokers, which loses everything that
// is not synced, and returns the log end and the committed offset.
func (c *powerCluster) survivors(topic string) (end, committed int64) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), wait.Scaled(time.Minute))
	defer cancel()
	client := c.client(kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0))
	admin := kadm.NewClient(client)
	c.eventually("the offset is committed", func() error {
		return admin.CommitAllOffsets(ctx, "readers", kadm.Offsets{topic: {0: {Topic: topic, At: 42, LeaderEpoch: -1}}})
	})
	for i := range 100 {
		if err := client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(i))).FirstErr(); err != nil {
			c.t.Fatal(err)
		}
	}
	c.boot("rebooted", 0, 1, 2)
	c.cutPower(0, 0, 1, 2)
	c.eventually("the offsets are served", func() error {
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err != nil {
			return err
		}
		offsets, err := admin.FetchOffsets(ctx, "readers")
		end, committed = ends[topic][0].Offset, offsets[topic][0].At
		return errors.Join(err, ends.Error(), offsets.Error(), c.fullISR(topic))
	})
	return end, committed
}

func (c *powerCluster) fullISR(topic string) error {
	p, err := c.partition(topic)
	if err == nil && (p.Leader < 0 || len(p.ISR) < len(p.Replicas)) {
		err = fmt.Errorf("leader %d, ISR %v", p.Leader, p.ISR)
	}
	return err
}

func TestTheCrashOfASharedHostLosesNothingAcknowledgedByDefault(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct {
		flush     FlushPolicy
		replicas  int16
		configs   map[string]*string
		end       int64
		committed int64
	}{
		"3 replicas":           {"", 3, map[string]*string{"min.insync.replicas": new("2")}, 100, 42},
		"1 replica":            {"", 1, nil, 100, 42},
		"a flush interval":     {"", 1, map[string]*string{"flush.messages": new("1000")}, 100, 42},
		"the cluster opts out": {FlushPageCache, 3, nil, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newPowerCluster(t, want.flush)
			c.createTopic("orders", 1, want.replicas, want.configs)
			c.moveTo("shared", 0, 1, 2)
			c.eventually("the ISR is complete", func() error { return c.fullISR("orders") })
			if end, committed := c.survivors("orders"); end != want.end || committed != want.committed {
				t.Errorf("%d records and the committed offset %d survive, want %d and %d", end, committed, want.end, want.committed)
			}
		})
	}
}
