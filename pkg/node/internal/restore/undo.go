package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/kafka/backupmark"
	"github.com/highwater-io/highwater/internal/kafka/deletedtopic"
	"github.com/highwater-io/highwater/internal/tier/metabackup"
	"github.com/highwater-io/highwater/internal/tier/points"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	// offerPatience is how long an undo waits for unfenced brokers that it does not need. One of release 0.4.0 never
	// offers its replicas.
	offerPatience = 10 * time.Second
	// outcomeSlack is added to the longest timeout of a transaction, by when its coordinator has ended it.
	outcomeSlack = time.Minute
)

var errWaiting = errors.New("waiting")

// undo restores a deleted topic from its replicas. If they are incomplete, it prefers a backup of the same topic.
func (t *Topics) undo(ctx context.Context, image *metadata.Image, request backupmark.TopicRestore, deleted deletedtopic.Topic, waited time.Duration) error {
	plan := deleted.Offered(image)
	sinceDeletion := time.Duration(t.options.NowMs()-deleted.DeletedAtMs) * time.Millisecond
	if err := obstacle(plan, request, waited, sinceDeletion < t.options.MaxTransactionTimeout()+outcomeSlack); err != nil {
		return err
	}
	if len(plan.Incomplete) > 0 && t.options.Open != nil {
		byName := request // It may name the topic by its id.
		byName.Topic = deleted.Name
		switch backup, err := t.find(ctx, image, byName); {
		case err == nil && backup.Origin.TopicID == deleted.ID:
			backup.Request = request
			return t.options.Voter.RestoreTopic(backup)
		case err != nil && !errors.Is(err, points.ErrNotInBackup) && !errors.Is(err, metabackup.ErrNoBackup):
			return err
		}
	}
	if plan.Empty() && !deleted.Cleanup.Tiered {
		return fmt.Errorf("%w: no broker has a replica of the deleted topic %s any more, and no backup has it", points.ErrNotInBackup, deleted.Name)
	}
	return t.options.Voter.UndoDeletion(request, deleted.ID, plan.Losses())
}

// obstacle returns errWaiting while an undo could restore more later. outcomesDue is set while a transaction that was
// open at the deletion may still be running.
func obstacle(plan deletedtopic.Plan, request backupmark.TopicRestore, waited time.Duration, outcomesDue bool) error {
	const remedy = "set uncleanLeaderElection to restore without them"
	switch {
	case len(plan.Pending) > 0 && waited < offerPatience:
		return fmt.Errorf("%w for the brokers to offer the replicas of the deleted topic", errWaiting)
	case topicconfig.IsTrue(request.Configs[topicconfig.UncleanLeaderElectionEnable]):
	case len(plan.Needed) > 0:
		return fmt.Errorf("%w for %s, which may have the only complete replicas of %s: start them with the current release, or %s",
			errWaiting, deletedtopic.List("broker", plan.Needed), deletedtopic.List("partition", plan.Incomplete), remedy)
	case len(plan.Undecided) > 0 && outcomesDue:
		return fmt.Errorf("%w for the transactions that were open at the deletion to end or time out; %s", errWaiting, remedy)
	}
	return nil
}
