package node

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestUncleanElectionsCompareLogs(t *testing.T) {
	t.Parallel()
	elect := func(c *testCluster, request *kmsg.ElectLeadersRequest) {
		response, err := request.RequestWith(c.t.Context(), c.client())
		if err == nil {
			err = kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
	for name, test := range map[string]struct {
		trigger func(*testCluster, *metadata.Image)
		leader  ident.NodeID
		records int
	}{
		"the topic allows it": {func(c *testCluster, _ *metadata.Image) {
			allow := []kadm.AlterConfig{{Name: "unclean.leader.election.enable", Value: new("true")}}
			if _, err := kadm.NewClient(c.client()).AlterTopicConfigs(c.t.Context(), allow, "orders"); err != nil {
				c.t.Fatal(err)
			}
		}, 2, 20},
		"one ElectLeaders request to a new controller": {func(c *testCluster, _ *metadata.Image) {
			c.mustStop(1000)
			c.start(1000)
			c.waitReady(1000, 1, 2)
			request := kmsg.NewPtrElectLeadersRequest()
			request.ElectionType = 1 // unclean
			elect(c, request)
		}, 2, 20},
		"an administrator designates the shorter log": {func(c *testCluster, image *metadata.Image) {
			topic, _ := image.Topic("orders")
			elect(c, logposition.DesignationRequest(image, topic, 0, 1))
		}, 1, 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, 3)
			c.waitReady(0, 1, 2)
			o := c.observe()
			c.createOn("orders", 0, 1, 2)
			for i, id := range []ident.NodeID{1, 2, 0} { // their logs end at 10, 20 and 30
				c.produce(c.client(), "orders", 10*i, 10*i+10)
				c.mustStop(id)
			}
			c.start(1)
			c.start(2)
			c.waitReady(1, 2)
			c.waitPartitions(o, "orders", "no leader and 2 live replicas", func(p *metadata.Partition) bool {
				first, _ := o.Image().Broker(1)
				second, _ := o.Image().Broker(2)
				return p.Leader == ident.NoNode && first.Active() && second.Active()
			})

			test.trigger(c, o.Image())
			c.waitPartitions(o, "orders", "the other replica follows the new leader", func(p *metadata.Partition) bool {
				return p.Leader == test.leader && len(p.ISR) == 2
			})
			c.produce(c.client(), "orders", test.records, test.records+1)
			c.consume("orders", test.records+1)
		})
	}
}
