package node

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/test/nodes"
)

func zoneSeries(kind, source, destination string) string {
	return fmt.Sprintf("{destination_zone=%q,kind=%q,source_zone=%q}", destination, kind, source)
}

// wantZoneTraffic waits until the sums over brokers 0, 1 and 2 that are not 0 equal want.
func (c *testCluster) wantZoneTraffic(want map[string]float64) {
	c.t.Helper()
	c.eventually("the traffic by zone", func() error {
		got := map[string]float64{}
		for id := range ident.NodeID(3) {
			text, err := nodes.Scrape(c.t.Context(), c.nodes[id].config.HTTPListener)
			if err != nil {
				return err
			}
			for line := range strings.Lines(text) {
				if sample, ok := strings.CutPrefix(line, "highwater_zone_traffic_bytes_total"); ok {
					series, value, _ := strings.Cut(strings.TrimSpace(sample), " ")
					if bytes, _ := strconv.ParseFloat(value, 64); bytes > 0 {
						got[series] += bytes
					}
				}
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("is %v, want %v", got, want)
		}
		return nil
	})
}

func TestEachByteIsCountedOnceBetweenItsZones(t *testing.T) {
	t.Parallel()
	const records = 20
	c := rackedCluster(t, func(*Config) {})
	leader := ident.NodeID(c.wholeISR(3).Leader)
	rackOf := func(id ident.NodeID) string { return c.nodes[id%3].config.Rack }
	home, near, far := rackOf(leader), rackOf(leader+1), rackOf(leader+2)
	c.writeNumbered(c.client(kgo.ProducerBatchCompression(kgo.NoCompression())), 0, records)
	c.wantMetric(leader, "highwater_produce_appended_records_total", records)
	size, err := c.metric(leader, "highwater_produce_appended_bytes_total")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]float64{
		zoneSeries("produce", "unknown", home): size,
		zoneSeries("replication", home, near):  size,
		zoneSeries("replication", home, far):   size,
	}
	c.wantZoneTraffic(want)

	consume := func(rack, source, destination string) {
		t.Helper()
		consumer := c.client(kgo.Rack(rack), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}))
		c.readNumbered(consumer, 0, records)
		consumer.Close()
		want[zoneSeries("consume", source, destination)] += size
		c.wantZoneTraffic(want)
	}
	consume(home, home, home)
	consume(near, near, near) // from the follower
	consume("", home, "unknown")
	consume("no-such-rack", home, "other")

	// A consumer crosses zones if its own has no replica in the ISR.
	c.createTopic("single", 1, 1, nil)
	host := ident.NodeID(c.inSync("single", 1).Leader)
	source, destination := rackOf(host), rackOf(host+1)
	c.produce(c.client(), "single", 0, 1)
	c.client(kgo.Rack(destination), kgo.ConsumeTopics("single")) // fetches without being polled
	c.waitMetric(host, "highwater_zone_traffic_bytes_total"+zoneSeries("consume", source, destination), atLeast(1))

	// A restarted broker knows the racks of brokers that registered before it.
	restarted := (leader + 2) % 3
	if err := c.stop(restarted); err != nil {
		t.Fatal(err)
	}
	c.start(restarted)
	c.wantMetric(restarted, "highwater_zone_traffic_bytes_total"+zoneSeries("replication", far, home), 0)
}
