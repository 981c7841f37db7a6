package fetcher

import (
	"time"

	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/relay"
)

// A loop of LaneRelayed is a pipelined one with 3 differences: its window is always the largest, because the store's delay
// exceeds any round trip; its responses are limited by the relay's memory; and they pass through an inbox.

// relayPatience is how much longer a relayed request may take: a round for each one before it, the leader's upload, and the
// downloads that free the memory for its response.
const relayPatience = (fetchstream.MaxWindow+fetchstream.Spare)*relay.Interval + 2*relay.Timeout

func (l *fetchLoop) relayed() bool { return l.route.Lane == LaneRelayed }

func newInboxes(service *relaying.Service, route Route) (inboxes [2]*relaying.Inbox) {
	if route.Lane == LaneRelayed {
		inboxes = [2]*relaying.Inbox{service.NewInbox(), service.NewInbox()}
	}
	return inboxes
}

// throughInbox returns the handler and the timeout for a request on a connection.
func (l *fetchLoop) throughInbox(connection int, timeout time.Duration, handler wire.ResponseHandler) (time.Duration, wire.ResponseHandler) {
	if !l.relayed() {
		return timeout, handler
	}
	return timeout + relayPatience, l.inboxes[connection].Before(handler)
}
