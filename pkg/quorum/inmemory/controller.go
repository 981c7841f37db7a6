package inmemory

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// instant is the controller's time.
const instant ident.Instant = 0

// Controller is an active controller with its committed metadata. It is not safe for concurrent use.
type Controller struct {
	core  *controller.Controller
	image *metadata.Image
}

// Activate returns a controller that has taken over image. As after a failover, it first bootstraps an empty log, removes
// inactive brokers from ISRs and elects the missing leaders.
func Activate(image *metadata.Image, config controller.Config) (*Controller, error) {
	core, decisions, err := becomeLeader(image, config)
	if err != nil {
		return nil, err
	}
	c := &Controller{core: core, image: image}
	c.commit(decisions...)
	for _, heartbeat := range heartbeats(image) {
		c.commit(core.BrokerHeartbeat(instant, heartbeat))
	}
	return c, nil
}

// Image returns the committed metadata.
func (c *Controller) Image() *metadata.Image { return c.image }

// Offset returns the offset of the last committed record.
func (c *Controller) Offset() ident.Offset {
	offset, _ := c.image.Position()
	return offset
}

// Config returns the configuration with its defaults filled in.
func (c *Controller) Config() controller.Config { return c.core.Config() }

// Request decides a request at its latest version, and commits the decision.
func (c *Controller) Request(request kmsg.Request) (kmsg.Response, error) {
	decision, err := handle(c.core, request)
	if err != nil {
		return nil, err
	}
	c.commit(decision)
	return decision.Response, nil
}

// commit applies decisions, and then those that did not fit into them.
func (c *Controller) commit(decisions ...controller.Decision) {
	for _, d := range append(decisions, c.core.Tick(instant)...) {
		c.image = d.Image
	}
}

// Decide returns the decision on a request at its latest version, for the caller to commit. It takes image exactly as it
// is: the decision has none of the records that Activate adds, and none that the controller would write later by itself.
func Decide(image *metadata.Image, config controller.Config, request kmsg.Request) (controller.Decision, error) {
	core, _, err := becomeLeader(image, config)
	if err != nil {
		return controller.Decision{}, err
	}
	for _, heartbeat := range heartbeats(image) {
		core.BrokerHeartbeat(instant, heartbeat)
	}
	offset, _ := image.Position()
	core.LoseAppends(image, offset+1)
	return handle(core, request)
}

func becomeLeader(image *metadata.Image, config controller.Config) (*controller.Controller, []controller.Decision, error) {
	core, err := controller.New(config)
	if err != nil {
		return nil, nil, err
	}
	offset, epoch := image.Position()
	decisions, err := core.BecomeLeader(instant, max(epoch, 0)+1, image, offset+1, false)
	if err != nil {
		return nil, nil, fmt.Errorf("load the cluster's metadata: %w", err)
	}
	return core, decisions, nil
}

func handle(core *controller.Controller, request kmsg.Request) (controller.Decision, error) {
	request.SetVersion(request.MaxVersion())
	decision, handled := core.Handle(instant, request)
	if !handled {
		return decision, fmt.Errorf("cannot simulate %s requests", kmsg.NameForKey(request.Key()))
	}
	return decision, nil
}
