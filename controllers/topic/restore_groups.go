package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// groupsProgress is how far the group offsets of a restored topic are. The zero value means that nothing remains to do.
type groupsProgress struct {
	// pending is set while some offsets have not been read, or not been offered to their group.
	pending bool
	// failure is the timeout or first error of the last round, and invalid what the backup lacks.
	failure error
	invalid string
	// active has the groups that wait until they have no members, and differing those that keep offsets of their own.
	active, differing []string
	// oversized has the groups with an offset that is skipped, because no request can hold it.
	oversized []string
	// incompatible has the groups that are skipped, because they cannot have their type in this cluster.
	incompatible []string
}

// groupRestore commits the group offsets of one restored topic, in rounds outside the reconciliation. It is only in memory:
// after a restart it begins again, and changes no offset that a group has.
type groupRestore struct {
	topic ident.UUID

	mu       sync.Mutex
	progress groupsProgress
	// stop is nil between rounds.
	stop    context.CancelFunc
	retryAt time.Time

	// Only the running round uses the remaining fields.
	rounds       int
	unread       []int32
	waiting      map[string][]nodeapi.RestoredOffset
	active       map[string]bool
	differing    map[string]bool
	oversized    map[string]bool
	incompatible map[string]bool
}

func newGroupRestore(topic ident.UUID, sourcePartitions int32) *groupRestore {
	g := &groupRestore{
		topic: topic, progress: groupsProgress{pending: sourcePartitions > 0},
		waiting: map[string][]nodeapi.RestoredOffset{}, active: map[string]bool{}, differing: map[string]bool{},
		oversized: map[string]bool{}, incompatible: map[string]bool{},
	}
	for index := range sourcePartitions {
		g.unread = append(g.unread, index)
	}
	return g
}

func wantsGroups(t *hwv1alpha1.Topic) bool {
	return t.Spec.Restore != nil && t.Spec.Restore.Groups && !restoreCompleted(t)
}

// restoreGroups returns the progress of o.t's groups, and starts another round if one is due. It does not block.
func (r *Reconciler) restoreGroups(ctx context.Context, restorer cluster.GroupRestorer, o observed) groupsProgress {
	t := o.t
	origin, own := o.restoreOrigin()
	if !own || !wantsGroups(t) {
		r.forgetGroups(t)
		return groupsProgress{}
	}
	id := o.kafkaTopic().ID
	if known, found := r.groupRestores.Load(t.UID); !found || known.(*groupRestore).topic != id {
		r.forgetGroups(t)
		r.groupRestores.Store(t.UID, newGroupRestore(id, origin.OffsetsPartitions))
	}
	known, _ := r.groupRestores.Load(t.UID)
	g := known.(*groupRestore)
	var brokers []ident.NodeID
	for broker := range o.state.Image.Brokers() {
		if broker.Active() {
			brokers = append(brokers, broker.ID)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	remains := g.progress.pending || g.progress.invalid != "" || len(g.progress.active) > 0
	if remains && len(brokers) > 0 && g.stop == nil && !o.now.Before(g.retryAt) && !o.outranked {
		ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
		g.stop = stop
		go g.run(ctx, restorer, brokers, o.grant().CoversGroup)
	}
	return g.progress
}

func (g *groupRestore) run(ctx context.Context, restorer cluster.GroupRestorer, brokers []ident.NodeID, selects func(string) bool) {
	progress := g.round(ctx, restorer, brokers, selects)
	if progress.failure != nil && ctx.Err() == nil {
		log.FromContext(ctx).Info("failed to restore group offsets; retrying", "error", progress.failure.Error())
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stop()
	if g.progress, g.stop = progress, nil; progress.invalid != "" {
		g.retryAt = time.Now().Add(afterRejection)
	} else if g.rounds > 1 { // The first one often precedes the brokers' metadata, or the offsets topic.
		g.retryAt = time.Now().Add(time.Second)
	}
}

// round reads what is unread, and offers each waiting group its offsets. Each round asks another broker.
func (g *groupRestore) round(ctx context.Context, restorer cluster.GroupRestorer, brokers []ident.NodeID, selects func(string) bool) (progress groupsProgress) {
	broker := brokers[g.rounds%len(brokers)]
	g.rounds++
	g.unread = slices.DeleteFunc(g.unread, func(index int32) bool {
		if progress.failure != nil {
			return false
		}
		read, err := restorer.RestoredOffsets(ctx, broker, g.topic, index)
		if progress.failure, progress.invalid = err, cmp.Or(progress.invalid, read.Invalid); err != nil || read.Invalid != "" {
			return false
		}
		for _, offset := range read.Offsets {
			switch {
			case !selects(offset.Group):
			case cluster.FitsCommit(offset):
				g.waiting[offset.Group] = append(g.waiting[offset.Group], offset)
			default:
				g.oversized[offset.Group] = true
			}
		}
		return true
	})
	progress.pending = progress.failure != nil
	for _, group := range slices.Sorted(maps.Keys(g.waiting)) {
		// A broker that does not respond would cost a timeout for each group. The next round asks another one.
		if errors.Is(progress.failure, context.DeadlineExceeded) {
			progress.pending = progress.pending || !g.active[group]
			continue
		}
		switch result, err := g.commit(ctx, restorer, broker, g.waiting[group]); {
		case err != nil:
			if progress.failure == nil || errors.Is(err, context.DeadlineExceeded) {
				progress.failure = fmt.Errorf("group %.100q: %w", group, err)
			}
			progress.pending = progress.pending || !g.active[group]
		case result.Active:
			g.active[group] = true
		default:
			delete(g.waiting, group)
			if delete(g.active, group); result.Incompatible {
				g.incompatible[group] = true
			} else if result.Differs {
				g.differing[group] = true
			}
		}
	}
	progress.active, progress.differing = slices.Sorted(maps.Keys(g.active)), slices.Sorted(maps.Keys(g.differing))
	progress.oversized = slices.Sorted(maps.Keys(g.oversized))
	progress.incompatible = slices.Sorted(maps.Keys(g.incompatible))
	return progress
}

var errCoordinatorMoved = errors.New("its coordinator is changing")

func (g *groupRestore) commit(ctx context.Context, restorer cluster.GroupRestorer, broker ident.NodeID, offsets []nodeapi.RestoredOffset) (nodeapi.RestoredCommit, error) {
	result, err := restorer.CommitRestored(ctx, broker, g.topic, offsets)
	if err == nil && result.Coordinator != nil {
		result, err = restorer.CommitRestored(ctx, *result.Coordinator, g.topic, offsets)
	}
	if err == nil && result.Coordinator != nil {
		err = errCoordinatorMoved
	}
	return result, err
}

// forgetGroups also aborts a running round.
func (r *Reconciler) forgetGroups(t metav1.Object) {
	known, found := r.groupRestores.LoadAndDelete(t.GetUID())
	if !found {
		return
	}
	g := known.(*groupRestore)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stop != nil {
		g.stop()
	}
}
