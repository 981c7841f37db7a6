package exec

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// maxDelayedElections limits the ElectLeaders requests that wait for log positions, because each is checked after
// every heartbeat. Further requests are decided immediately, and fail for the partitions that lack positions.
const maxDelayedElections = 16

// delayedElection is an ElectLeaders request that waits for log positions. Kafka's clients do not retry a partition's
// error, so the request must outlast the wait.
type delayedElection struct {
	request  *kmsg.ElectLeadersRequest
	send     Send
	deadline ident.Instant
}

func (c *Controller) delayElection(now ident.Instant, request kmsg.Request, send Send) bool {
	election, ok := request.(*kmsg.ElectLeadersRequest)
	if !ok || len(c.delayed) == maxDelayedElections || c.core.PrepareElections(now, election) {
		return false
	}
	c.delayed = append(c.delayed, delayedElection{election, send, now.Add(controller.PositionTimeout)})
	return true
}

// resumeElections decides the delayed requests that have their positions or have waited long enough.
func (c *Controller) resumeElections(now ident.Instant) {
	delayed := c.delayed
	c.delayed = nil
	for _, d := range delayed {
		if now >= d.deadline || c.core.PrepareElections(now, d.request) {
			c.decide(now, d.request, d.send)
		} else {
			c.delayed = append(c.delayed, d)
		}
	}
}
