package topic

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
)

// send sends a request, if there is one, and updates o.state to metadata that includes its effect.
func send(ctx context.Context, connection cluster.Connection, o *observed, planned request) topicadmin.Outcome {
	switch {
	case planned.restore != nil:
		return sendRestore(ctx, connection, o, *planned.restore)
	case planned == request{}:
		return topicadmin.Outcome{Unknown: !o.reachable()}
	}
	name, lastIndex := o.t.EffectiveTopic(), int32(0)
	if planned.Grow != nil {
		lastIndex = planned.Grow.Count - 1
	}
	sent := topicadmin.Send(ctx, connection.Admin(), name, planned.Request)
	// An earlier request whose response was lost may have grown the topic.
	repeated := planned.Grow != nil && errors.Is(sent.Refused, kerr.InvalidPartitions)
	if sent.Added || sent.Exists || repeated {
		o.state = cluster.AwaitPartition(ctx, connection, name, lastIndex)
	}
	if repeated && o.count() > lastIndex {
		sent.Refused = nil
	}
	return sent
}
