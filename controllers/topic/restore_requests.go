package topic

import (
	"context"
	"errors"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/kafka/backupmark"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func alterMarks(ctx context.Context, connection cluster.Connection, changes backupmark.Changes) error {
	admin, supported := connection.Admin().(cluster.BackupMarks)
	if !supported {
		return fmt.Errorf("request a restore: %w", errors.ErrUnsupported)
	}
	return admin.AlterBackupMarks(ctx, changes)
}

// sendRestore stores a request, and updates o.state to metadata that has it.
func sendRestore(ctx context.Context, connection cluster.Connection, o *observed, wanted backupmark.TopicRestore) outcome {
	err := alterMarks(ctx, connection, wanted.Set())
	if refused, is := errors.AsType[*cluster.RefusedError](err); is {
		return outcome{refused: fmt.Errorf("the nodes reject the restore, as releases up to 0.3.0 do: upgrade the ReplicaSet's image (%w)", refused)}
	}
	if err != nil {
		log.FromContext(ctx).Info("failed to request the restore; retrying", "topic", wanted.Name, "error", err.Error())
		return outcome{unknown: true}
	}
	o.state = cluster.Await(ctx, connection, func(image *metadata.Image) bool {
		stored, found := backupmark.TopicRestoreOf(image, wanted.Name)
		return found && (stored.Begun() || stored.SameRequest(wanted))
	})
	return outcome{}
}

// withdrawObsolete removes the Topic's request, unless the restore has begun after o.state. It updates o.state to
// metadata that shows the outcome, and returns false if it must be repeated. Nodes that reject it have no request.
func withdrawObsolete(ctx context.Context, connection cluster.Connection, o *observed) bool {
	seen, found := o.storedRequest()
	if !found {
		seen = backupmark.TopicRestore{Name: o.t.EffectiveTopic()}
		seen.Requester = string(o.t.UID)
	}
	err := alterMarks(ctx, connection, seen.Remove())
	if _, refused := errors.AsType[*cluster.RefusedError](err); err != nil && !refused {
		log.FromContext(ctx).Info("failed to remove the restore request; retrying",
			"topic", seen.Name, "error", err.Error())
		return false
	}
	o.state = cluster.Await(ctx, connection, func(image *metadata.Image) bool {
		stored, found := backupmark.TopicRestoreOf(image, seen.Name)
		return !found || !stored.SameAttempt(seen)
	})
	return true
}
