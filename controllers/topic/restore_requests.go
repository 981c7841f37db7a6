package topic

import (
	"context"
	"errors"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// sendRestore stores a request, and updates o.state to metadata that has it.
func sendRestore(ctx context.Context, connection cluster.Connection, o *observed, wanted marks.TopicRestore) topicadmin.Outcome {
	err := connection.Admin().AlterBackupMarks(ctx, wanted.Set())
	if refused, is := errors.AsType[*cluster.RefusedError](err); is {
		return topicadmin.Outcome{Refused: fmt.Errorf("the controller rejects the restore: %w", refused)}
	}
	if err != nil {
		log.FromContext(ctx).Info("failed to request the restore; retrying", "topic", wanted.Name, "error", err.Error())
		return topicadmin.Outcome{Unknown: true}
	}
	o.state = cluster.Await(ctx, connection, func(image *metadata.Image) bool {
		stored, found := marks.TopicRestoreOf(image, wanted.Name)
		return found && (stored.Begun() || stored.SameRequest(wanted))
	})
	return topicadmin.Outcome{}
}

// withdrawObsolete removes the Topic's request, unless the restore has begun after o.state. It updates o.state to
// metadata that shows the outcome, and returns false if it must be repeated. Nodes that reject it have no request.
func withdrawObsolete(ctx context.Context, connection cluster.Connection, o *observed) bool {
	seen, found := o.storedRequest()
	if !found {
		seen = marks.TopicRestore{Name: o.t.EffectiveTopic()}
		seen.Requester = string(o.t.UID)
	}
	err := connection.Admin().AlterBackupMarks(ctx, seen.Remove())
	if _, refused := errors.AsType[*cluster.RefusedError](err); err != nil && !refused {
		log.FromContext(ctx).Info("failed to remove the restore request; retrying",
			"topic", seen.Name, "error", err.Error())
		return false
	}
	o.state = cluster.Await(ctx, connection, func(image *metadata.Image) bool {
		stored, found := marks.TopicRestoreOf(image, seen.Name)
		return !found || !stored.SameAttempt(seen)
	})
	return true
}
