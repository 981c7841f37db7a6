package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	// offerPatience is how long an undo waits for unfenced brokers that it does not need. One whose volume is offline never
	// offers its replicas.
	offerPatience = 10 * time.Second
	// outcomeSlack is added to the longest timeout of a transaction, by when its coordinator has ended it.
	outcomeSlack = time.Minute
)

var errWaiting = errors.New("waiting")

// waits has the times at which an undo began to wait.
type waits struct {
	offersSince time.Time
	// outcomesSince is zero unless the undo waits only for the outcomes of transactions, and their coordinators are up.
	// The time since the deletion proves nothing, because a coordinator may have been down for all of it.
	outcomesSince time.Time
}

// advance returns for how long the undo has waited for the offers, and for the outcomes.
func (w *waits) advance(now time.Time, image *metadata.Image, plan deletedtopic.Plan) (offers, outcomes time.Duration) {
	w.offersSince = cmp.Or(w.offersSince, now)
	if len(plan.Undecided) == 0 || len(plan.Needed) > 0 || lacksCoordinator(image) {
		w.outcomesSince = time.Time{}
		return now.Sub(w.offersSince), 0
	}
	w.outcomesSince = cmp.Or(w.outcomesSince, now)
	return now.Sub(w.offersSince), now.Sub(w.outcomesSince)
}

// lacksCoordinator reports whether a partition of the transaction state has no leader.
func lacksCoordinator(image *metadata.Image) bool {
	if topic, exists := image.Topic(coordinatortopic.Transactions); exists {
		for _, p := range topic.Partitions() {
			if p.Leader == ident.NoNode {
				return true
			}
		}
	}
	return false
}

// undo restores a deleted topic from its replicas, or from a backup of the same topic if none is left. The leader of an
// incomplete partition takes what it lacks from the bucket.
func (t *Topics) undo(ctx context.Context, image *metadata.Image, request marks.TopicRestore, deleted deletedtopic.Topic, w *waits) error {
	if err := t.checkDenials(deleted.Name, request); err != nil {
		return err
	}
	plan := deleted.Offered(image)
	forOffers, forOutcomes := w.advance(time.Now(), image, plan)
	if err := obstacle(plan, request, forOffers, forOutcomes < t.options.MaxTransactionTimeout()+outcomeSlack); err != nil {
		return err
	}
	if t.options.Open != nil && plan.Empty() {
		byName := request // It may name the topic by its id.
		byName.Topic = deleted.Name
		switch backup, err := t.find(ctx, image, byName); {
		case err == nil && backup.Origin.TopicID == deleted.ID:
			backup.Request = request
			return t.options.Voter.RestoreTopic(backup)
		case err != nil && !errors.Is(err, points.ErrNotInBackup) && !errors.Is(err, points.ErrNoBackup) && !errors.Is(err, errIncomplete):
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
func obstacle(plan deletedtopic.Plan, request marks.TopicRestore, waited time.Duration, outcomesDue bool) error {
	const remedy = "set uncleanLeaderElection to restore without them"
	switch {
	case len(plan.Pending) > 0 && waited < offerPatience:
		return fmt.Errorf("%w for the brokers to offer the replicas of the deleted topic", errWaiting)
	case topicconfig.IsTrue(request.Configs[topicconfig.UncleanLeaderElectionEnable]):
	case len(plan.Needed) > 0:
		return fmt.Errorf("%w for %s, which may have the only complete replicas of %s: start them, or %s",
			errWaiting, deletedtopic.List("broker", plan.Needed), deletedtopic.List("partition", plan.Incomplete), remedy)
	case len(plan.Undecided) > 0 && outcomesDue:
		return fmt.Errorf("%w for the transactions that were open at the deletion to end or time out; %s", errWaiting, remedy)
	}
	return nil
}
