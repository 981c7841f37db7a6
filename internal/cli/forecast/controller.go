package forecast

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// instant is the controller's time. It does not advance, so no broker session expires.
const instant ident.Instant = 0

// activeController is the quorum's controller without a log: each decision commits immediately.
type activeController struct {
	core  *controller.Controller
	image *metadata.Image
	// config is that of core.
	config controller.Config
}

func newController(image *metadata.Image, defaultMinISR int32) (*activeController, error) {
	return activate(image, controller.Config{
		Random:          rand.NewPCG(1, 1), //nolint:gosec // a plan must be repeatable
		BalanceInterval: -1,
		Transactions:    true,
		TopicDefaults:   minISRDefaults(defaultMinISR),
	})
}

func activate(image *metadata.Image, config controller.Config) (*activeController, error) {
	core, err := controller.New(config)
	if err != nil {
		return nil, err
	}
	offset, epoch := image.Position()
	decisions, err := core.BecomeLeader(instant, max(epoch, 0)+1, image, offset+1, false)
	if err != nil {
		return nil, fmt.Errorf("load the cluster's metadata: %w", err)
	}
	c := &activeController{core: core, image: image, config: config}
	c.commit(decisions...)
	// A plan knows no log positions. These heartbeats offer none, so unclean elections do not wait for them.
	for broker := range image.Brokers() {
		if broker.Active() {
			decision := core.BrokerHeartbeat(instant, &kmsg.BrokerHeartbeatRequest{BrokerID: int32(broker.ID), BrokerEpoch: broker.Epoch, CurrentMetadataOffset: -1})
			c.commit(decision)
		}
	}
	return c, nil
}

func minISRDefaults(minISR int32) topicconfig.Defaults {
	return topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(minISR))}
}

// commit applies decisions, and then those that did not fit into them.
func (c *activeController) commit(decisions ...controller.Decision) {
	for _, d := range append(decisions, c.core.Tick(instant)...) {
		c.image = d.Image
	}
}

// request implements cluster.Requester.
func (c *activeController) request(_ context.Context, request kmsg.Request) (kmsg.Response, error) {
	request.SetVersion(request.MaxVersion())
	decision, handled := c.core.Handle(instant, request)
	if !handled {
		return nil, fmt.Errorf("a plan cannot simulate %s requests", kmsg.NameForKey(request.Key()))
	}
	c.commit(decision)
	return decision.Response, nil
}

// fence does what the controller does when a broker has stopped.
func (c *activeController) fence(id ident.NodeID) {
	if broker, registered := c.image.Broker(id); registered {
		c.commit(c.core.Unreachable(instant, id, broker.Epoch, instant)...)
	}
}

func (c *activeController) offset() ident.Offset {
	offset, _ := c.image.Position()
	return offset
}
