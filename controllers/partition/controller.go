package partition

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// Reconciler brings Partitions to their clusters and what is committed back.
type Reconciler struct {
	// Client reads from the cache. Of a pod or PVC, it may return only the identity and the deletion timestamp.
	Client client.Client
	// Events writes events, Statuses the status.
	Events   *report.Events
	Statuses *report.Statuses
	// Clusters are the connections to the clusters.
	Clusters *cluster.Registry
	// Precedence, if set, lets the ReplicaSet's status go first.
	Precedence *report.Precedence
	// Flapping is when a replica counts as flapping.
	Flapping FlappingRule
	// TopicsServed indicates whether the Topic CRD is installed. WatchTopics sets it.
	TopicsServed atomic.Bool

	apiReader  client.Reader
	requests   *fairqueue.Queue[ctrl.Request]
	dispatcher dispatcher
	// ranking has the ReplicaSets for which a mass change is being enqueued.
	ranking   report.Precedence
	unseen    unseenWrites
	shrinks   shrinks
	arrivals  arrivals
	summaries report.Summaries
	// deletionStarts maps the UID of a terminating Partition to the time of the first attempt to finalize it.
	deletionStarts sync.Map
	// survivors maps a topicKey to the index of a Partition that was last seen to outlast a deleted sibling.
	survivors  sync.Map
	controller controller.Controller
}

// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwreplicasets,verbs=get;list;watch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=partitions,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=partitions/status,verbs=patch
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create

// SetUp registers the reconciler with the manager.
func (r *Reconciler) SetUp(mgr ctrl.Manager, changes <-chan event.TypedGenericEvent[cluster.Change]) error {
	r.apiReader = mgr.GetAPIReader()
	r.requests = r.newQueue()
	r.summaries = report.Summaries{Kind: hwv1alpha1.KindPartition, Reasons: summarized, Backlog: r.requests.Backlog}
	writeSummaries := func(ctx context.Context) error { return r.summaries.Run(ctx, r.Client, r.Events) }
	if err := mgr.Add(manager.RunnableFunc(writeSummaries)); err != nil {
		return fmt.Errorf("add the writer of event summaries: %w", err)
	}
	var err error
	r.controller, err = ctrl.NewControllerManagedBy(mgr).
		Named("partition").
		Watches(&hwv1alpha1.Partition{}, r.ofPartition()).
		Watches(&hwv1alpha1.ReplicaSet{}, r.ofReplicaSet()).
		WatchesRawSource(r.ofChange(changes)).
		WithOptions(r.requests.Options()).
		Build(r)
	if err != nil {
		return fmt.Errorf("set up the Partition controller: %w", err)
	}
	return nil
}

// Reconcile is one pass over one Partition.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	var p hwv1alpha1.Partition
	if err := r.Client.Get(ctx, request.NamespacedName, &p); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if r.Statuses.Behind(&p) {
		return ctrl.Result{RequeueAfter: 50 * time.Millisecond}, nil
	}
	if isTenantsOrphanedWitness(&p) {
		_, err := finalizers.Remove(ctx, r.Client, &p, finalizer)
		return retryConflict(ctrl.Result{}, err)
	}
	if needsFinalizer(&p) && r.arrivals.pending(&p) {
		return ctrl.Result{}, nil
	}
	p.Status.Conditions = report.OwnConditions(hwv1alpha1.KindPartition, p.Status.Conditions)
	set, denied, err := r.admit(ctx, &p)
	if err != nil {
		return ctrl.Result{}, err
	}
	if p.DeletionTimestamp.IsZero() {
		return retryConflict(r.keep(ctx, &p, set, denied))
	}
	return retryConflict(r.finish(ctx, &p, set))
}

func retryConflict(result ctrl.Result, err error) (ctrl.Result, error) {
	if apierrors.IsConflict(err) {
		return ctrl.Result{RequeueAfter: 50 * time.Millisecond}, nil
	}
	return result, err
}

// keep judges, asks, and tells.
func (r *Reconciler) keep(ctx context.Context, p *hwv1alpha1.Partition, set *resolved.ReplicaSet, denied verdict) (ctrl.Result, error) {
	f := facts{p: p, set: set, denied: denied, leftAfter: -1, defaultMinISR: 1, now: metav1.NewTime(time.Now().Truncate(time.Second)), told: cluster.NewFactBook(), flapping: r.Flapping}
	var err error
	if f.owner, err = r.claimingTopic(ctx, p); err != nil {
		return ctrl.Result{}, err
	}
	var planned topicplan.Request
	var asked topicadmin.Outcome
	connection, connected := cluster.Connection(nil), false
	if set != nil {
		f.defaultMinISR, f.defaultFlush = specs.MinInSyncReplicas(set), specs.Flush(set)
		f.nodes, f.restarting = set.Status.Nodes, r.restarting(ctx, set, p)
		f.clusterSettled, f.disruptions = report.Settled(set), set.Status.Disruptions
		f.backedUp = set.Spec.TieredStorage.BackupInterval() > 0
		connection, f.clusterID, connected = r.Clusters.Lookup(set.Key(), set.UID)
	}
	if connected {
		f.state, f.told = connection.State().AfterImport(set), connection.Facts()
	}
	siblings, err := r.siblings(ctx, p, f.state.Image)
	if err != nil {
		return ctrl.Result{}, err
	}
	var recheck time.Duration
	f.unavailable, recheck = topicplan.QuorumLost(set, f.state, p.UID, time.Now())
	if f.owner != nil && f.replaced(f.owner.Status.ClusterID) {
		// The Topic starts over first, and deletes its Partitions.
		return ctrl.Result{RequeueAfter: topicadmin.AfterRequest}, r.reportReplaced(ctx, f, siblings)
	}
	if err := r.Events.Write(ctx, hwv1alpha1.KindPartition, p, f.forgetReplacedCluster(siblings)...); err != nil {
		return ctrl.Result{}, err
	}
	f.forgetOtherTopic()
	f.judge(siblings, set != nil)
	if needsFinalizer(p) {
		return ctrl.Result{}, r.addFinalizer(ctx, &f)
	}
	if f.stale() {
		return ctrl.Result{RequeueAfter: time.Second}, nil
	}
	if f.following() {
		planned = f.planRetentionRepair()
		if f.verdict.accepted() {
			planned = f.family.planFor(p, f.state.Image, topicadmin.MayHold(ctx, r.Client, set))
		}
		// The event comes first: once the drift is reverted, nothing shows that there was any.
		if err := r.Events.Write(ctx, hwv1alpha1.KindPartition, p, f.driftEvents(planned)...); err != nil {
			return ctrl.Result{}, err
		}
		asked = topicadmin.Send(ctx, connection.Admin(), f.family.topic, planned)
		f.refused, f.asked, f.foreign, f.unasked = asked.Refused, asked.Added, asked.Exists, asked.Unknown
		if planned.Wait {
			asked.Again = listDelay(len(siblings))
		}
		if asked.Added || asked.Exists {
			f.state = cluster.AwaitPartition(ctx, connection, f.family.topic, p.Spec.Index)
			f.judge(siblings, true)
		}
	} else {
		f.unasked = true
	}
	again := earliest(asked.Again, recheck)
	if f.state.AwaitsImport {
		again = earliest(again, cluster.ImportRecheck)
	}
	if wait := f.deferFirstStatus(planned); wait > 0 {
		return ctrl.Result{RequeueAfter: earliest(again, wait)}, nil
	}
	wait, err := r.tell(ctx, &f)
	if err == nil {
		err = r.withdrawIntent(ctx, &f)
	}
	return ctrl.Result{RequeueAfter: earliest(again, wait)}, err
}

// patch writes a change of p's metadata. It fails with a conflict if p is outdated.
func (r *Reconciler) patch(ctx context.Context, p, changed *hwv1alpha1.Partition) error {
	return client.IgnoreNotFound(r.Client.Patch(ctx, changed, client.MergeFromWithOptions(p, client.MergeFromWithOptimisticLock{})))
}

// stale says that what is known of the cluster is older than what the status tells already. Nothing is asked for by it,
// nor told; what brings it up to date may not touch this partition, so that somebody has to look again.
func (f *facts) stale() bool {
	told := f.p.Status.AsOf
	return told != nil && !f.otherCluster() && f.state.Lags(told.Offset, f.now.Time)
}

func (f *facts) judge(siblings []hwv1alpha1.Partition, hasSet bool) {
	f.family = newFamily(f.p.EffectiveTopic(), siblings, f.state.Image).withOwner(f.owner)
	f.family.set, f.family.now = f.set, f.now.Time
	switch {
	case !f.denied.accepted():
		f.verdict = f.denied
	case !hasSet:
		f.verdict = deny(hwv1alpha1.ReasonReplicaSetNotFound, "%s", tenancy.NotFound(f.p))
	case f.state.Image == nil:
		f.verdict = f.family.offline(f.p)
	default:
		f.verdict = f.family.judge(f.p, f.state.Image)
	}
}

// tell writes events and then the status, when something changed. The status never waits; the event of a shrunk ISR
// may, for the leader's reason.
func (r *Reconciler) tell(ctx context.Context, f *facts) (wait time.Duration, err error) {
	p, now := f.p, time.Now()
	waiting, isWaiting := r.shrinks.get(p.UID)
	if isWaiting {
		f.leftAfter = waiting.after
	}
	next := status(*f)
	partition := f.committed()
	if partition != nil {
		if fresh, shrunk := newShrink(&p.Status, &next, now); shrunk {
			if isWaiting {
				if err := r.writeShrink(ctx, p, next.TopicID, waiting, p.Status.Replicas); err != nil {
					return 0, err
				}
			}
			waiting, isWaiting = fresh, true
			r.shrinks.put(p.UID, fresh)
		}
	}
	if isWaiting {
		if wait = factPatience - now.Sub(waiting.since); wait <= 0 || waiting.explained(next.Replicas) {
			if err := r.writeShrink(ctx, p, next.TopicID, waiting, next.Replicas); err != nil {
				return 0, err
			}
			wait = 0
		}
	}
	if partition != nil { // Only metadata can end an episode.
		wait = earliest(wait, f.flapping.settles(next.Replicas, now))
	}
	wait = earliest(wait, report.StallRecheck(next.Conditions, f.now.Time))
	if equality.Semantic.DeepEqual(p.Status, next) {
		return wait, nil
	}
	if later := f.flapping.hold(&p.Status, &next, now); later > 0 {
		return earliest(wait, later), nil
	}
	if f.state.Image != nil {
		offset, epoch := f.state.Image.Position()
		next.AsOf = &hwv1alpha1.MetadataPosition{Epoch: int32(epoch), Offset: int64(offset)}
	}
	if err := r.writeEvents(ctx, p, append(events(&p.Status, &next, partition, f), specWarnings(f, &next)...)...); err != nil {
		return 0, err
	}
	if err := r.Statuses.Apply(ctx, p, &next); err != nil {
		return 0, err
	}
	r.unseen.add(tenants.QueueKey(r.Client, p), p)
	return wait, nil
}

func (r *Reconciler) writeShrink(ctx context.Context, p *hwv1alpha1.Partition, topicID string, s shrink, replicas []hwv1alpha1.ReplicaStatus) error {
	if err := r.writeEvents(ctx, p, shrinkEvent(topicID, s, replicas)); err != nil {
		return err
	}
	r.shrinks.drop(p.UID)
	return nil
}

// earliest of two durations of which 0 means never.
func earliest(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
