package topic

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// outcome is the result of a request.
type outcome struct {
	// created and exists are the responses to CreateTopics.
	created, exists bool
	// refused is the controller's rejection.
	refused error
	// unknown means that the request could not be sent or got no response.
	unknown bool
}

// send sends a request, if there is one, and updates o.state to metadata that includes its effect. All requests are
// safe to repeat: the controller rejects an existing topic, and a count that is not higher than the current one.
func send(ctx context.Context, connection cluster.Connection, o *observed, planned request) (result outcome) {
	name := o.t.EffectiveTopic()
	var err error
	var lastIndex int32
	switch {
	case planned.restore != nil:
		return sendRestore(ctx, connection, o, *planned.restore)
	case planned.create != nil:
		err = connection.Admin().CreateTopic(ctx, *planned.create)
		result.created, result.exists = err == nil, errors.Is(err, kerr.TopicAlreadyExists)
	case planned.growTo > 0 && mirrorlink.Of(o.state.Image, name).ReadOnly():
		return outcome{refused: &cluster.RefusedError{Code: kerr.PolicyViolation, Message: mirrorlink.ErrGrowth.Error()}}
	case planned.growTo > 0:
		err, lastIndex = connection.Admin().GrowTopic(ctx, name, planned.growTo, nil), planned.growTo-1
	default:
		return outcome{unknown: !o.reachable()}
	}
	var refused *cluster.RefusedError
	switch {
	case err == nil || result.exists || planned.growTo > 0 && errors.Is(err, kerr.InvalidPartitions):
		o.state = cluster.AwaitPartition(ctx, connection, name, lastIndex)
		if planned.growTo > o.count() && errors.As(err, &refused) {
			result.refused = refused
		}
	case errors.As(err, &refused):
		result.refused = refused
	default:
		log.FromContext(ctx).Info("admin request failed; retrying", "topic", name, "error", err.Error())
		result.unknown = true
	}
	return result
}
