package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The brokers are polled every idlePoll, or every activePoll while a topic changes its state.
const idlePoll, activePoll = 5 * time.Second, time.Second

const workers = 4

// Reconciler reconciles the Mirrors of each ReplicaSet.
type Reconciler struct {
	// Client reads from the cache, and Live from the API server.
	Client   client.Client
	Live     client.Reader
	Events   *report.Events
	Statuses *report.Statuses
	Clusters *cluster.Registry

	// memories maps a ReplicaSet's key to the memory of each of its Mirrors, by UID.
	memories sync.Map
}

// memory saves requests. Losing it changes no decision.
type memory struct {
	source    resolvedSource
	discovery discovery
	written   time.Time
	// refusals has the topics whose last request the controller rejected.
	refusals map[string]refusal
	// reportedAt is when all partitions last had a report.
	reportedAt time.Time
	// specAt is when specGeneration was first planned.
	specGeneration int64
	specAt         time.Time
}

// subject is one Mirror in one reconciliation.
type subject struct {
	*hwv1alpha1.Mirror
	*memory
	// spec is nil if it is invalid. rejected can also be set with a valid one, which still allows a forced promotion.
	spec     *mirrorplan.Spec
	rejected *nodeapi.MirrorProblem
	topics   []mirrorplan.Topic
	// listed is set if the topics include those that the source has for this spec.
	listed bool
	// notices is known only if listed is set.
	notices []hwv1alpha1.MirrorNotice
	// held has the omitted selectors that Mirror has got back, and guarded is the next status.guarded.
	held    []omission.Held
	guarded *hwv1alpha1.GuardedStatus
	// remark is the message of Accepted=True.
	remark string
	// observed is nil if the metadata is unavailable.
	observed *mirrorplan.Observed
}

// +kubebuilder:rbac:groups=replication.highwater.dev,resources=mirrors,verbs=get;list;watch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=mirrors/status,verbs=patch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=mirrors/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=persistentvolumeclaims,verbs=list;watch;patch

// SetUp registers the reconciler with the manager, which may be running already.
func (r *Reconciler) SetUp(mgr ctrl.Manager, changes <-chan event.TypedGenericEvent[cluster.Change]) error {
	err := ctrl.NewControllerManagedBy(mgr).
		Named("mirror").
		Watches(&hwv1alpha1.ReplicaSet{}, &handler.EnqueueRequestForObject{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&hwv1alpha1.Mirror{}, handler.EnqueueRequestsFromMapFunc(func(_ context.Context, m client.Object) []ctrl.Request {
			return []ctrl.Request{{NamespacedName: m.(*hwv1alpha1.Mirror).ReplicaSetKey()}}
		}), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		// Polling covers the ReplicaSets with Mirrors. This finds the topics that a deleted one has left.
		WatchesRawSource(source.TypedChannel(changes, handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, c cluster.Change) []ctrl.Request {
			if !c.Everything {
				return nil
			}
			return []ctrl.Request{{NamespacedName: c.ReplicaSet}}
		}))).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the Mirror controller: %w", err)
	}
	return nil
}

// Reconcile reconciles the Mirrors of the ReplicaSet that the request names.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	subjects, err := r.subjects(ctx, request.NamespacedName)
	if err != nil {
		return ctrl.Result{}, err
	}
	stored, again := &hwv1alpha1.ReplicaSet{}, idlePoll
	switch err = r.Client.Get(ctx, request.NamespacedName, stored); {
	case apierrors.IsNotFound(err) || err == nil && !stored.DeletionTimestamp.IsZero():
		for _, s := range subjects {
			s.awaitReplicaSet()
		}
		err = nil
	case err == nil:
		set := omission.InForce(stored)
		var records selectorRecords
		if records, err = r.guard(ctx, set, subjects); err == nil {
			err = r.distributeSources(ctx, set, subjects)
		}
		if err == nil {
			again, err = r.follow(ctx, set, subjects, records)
		}
	}
	for _, s := range subjects {
		if err == nil {
			err = r.writeStatus(ctx, s)
		}
	}
	switch {
	case apierrors.IsConflict(err):
		return ctrl.Result{RequeueAfter: activePoll}, nil
	case err != nil || len(subjects) == 0:
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: again}, nil
}

// awaitReplicaSet rejects a Mirror whose ReplicaSet is missing. A new one gets no status.guarded, so that it still inherits.
func (s *subject) awaitReplicaSet() {
	if s.Status.Guarded != nil {
		s.holdOmissions(nil)
	}
	s.rejected = nodeapi.Problemf(hwv1alpha1.ReasonReplicaSetNotFound,
		"namespace %s has no ReplicaSet %s; a Mirror must be in the namespace of its ReplicaSet", s.Namespace, s.Spec.ReplicaSetRef.Name)
}

// subjects returns the Mirrors of a ReplicaSet, oldest first.
func (r *Reconciler) subjects(ctx context.Context, set types.NamespacedName) (subjects []*subject, err error) {
	var list hwv1alpha1.MirrorList
	if err := r.Client.List(ctx, &list, client.InNamespace(set.Namespace)); err != nil {
		return nil, fmt.Errorf("list the Mirrors: %w", err)
	}
	loaded, _ := r.memories.LoadAndDelete(set)
	previous, _ := loaded.(map[types.UID]*memory)
	memories := map[types.UID]*memory{}
	for i := range list.Items {
		if m := &list.Items[i]; m.ReplicaSetKey() == set && m.DeletionTimestamp.IsZero() {
			memories[m.UID] = cmp.Or(previous[m.UID], &memory{refusals: map[string]refusal{}})
			subjects = append(subjects, &subject{Mirror: m, memory: memories[m.UID]})
		}
	}
	for uid := range previous {
		if memories[uid] == nil {
			r.Statuses.Forget(uid)
		}
	}
	if len(memories) > 0 {
		r.memories.Store(set, memories)
	}
	slices.SortFunc(subjects, func(a, b *subject) int {
		if ownership.Older(a, b) {
			return -1
		}
		return 1
	})
	return subjects, nil
}

// follow does what needs the cluster, and returns when to poll again.
func (r *Reconciler) follow(ctx context.Context, set *resolved.ReplicaSet, subjects []*subject, records selectorRecords) (again time.Duration, err error) {
	connection, _, connected := r.Clusters.Lookup(set.Key(), set.UID)
	if !connected || connection.State().AfterImport(set).Image == nil || connection.State().Reach != cluster.Following {
		return idlePoll, nil
	}
	if len(subjects) == 0 {
		connection.PublishMirrored(verdicts(mirrorplan.Observed{Image: connection.State().Image}, nil))
		return idlePoll, nil
	}
	reportsAt := time.Now()
	reports := connection.MirrorReports(ctx)
	observed := mirrorplan.Observe(connection.State().Image, reports)
	connection.PublishMirrored(verdicts(observed, subjects))
	objects, err := r.listObjects(ctx, set)
	if err != nil {
		return 0, err
	}
	again = idlePoll
	for _, s := range subjects {
		if s.observed = &observed; s.spec == nil {
			continue
		}
		if s.specGeneration != s.Generation {
			s.specGeneration, s.specAt = s.Generation, reportsAt
		}
		in := mirrorplan.Input{
			Spec: *s.spec, Observed: observed, ReportsAt: reportsAt, Now: time.Now(), Reported: s.Status.Problems,
			SpecAt: s.specAt, Specified: objects.specified, HasBucket: set.Spec.TieredStorage != nil,
		}
		if s.rejected == nil {
			in.Source, in.SourceAt, _ = s.discovery.result(s.source.config.Revision)
		}
		s.topics, s.listed = mirrorplan.Plan(in), in.Source != nil
		if s.listed {
			s.notices = mirrorplan.Notices(in, s.topics)
		}
		if !slices.ContainsFunc(s.topics, func(t mirrorplan.Topic) bool { return slices.Contains(t.Progress, nil) }) {
			s.reportedAt = in.Now
		}
		if s.rejected == nil {
			urgent := s.isIn(mirrorlink.Finishing) || in.SourceAt.Before(s.specAt)
			s.discovery.refresh(ctx, connection, observed, s.source.config, urgent)
		}
		if s.linksATopic() { // The Mirror may be deleted before its next reconciliation.
			if err := r.record(ctx, records); err != nil {
				return 0, err
			}
		}
		if err := r.act(ctx, connection.Admin(), set, observed.Image, s); err != nil {
			return 0, err
		}
		pending, err := r.syncChildren(ctx, s, &objects)
		if err != nil {
			return 0, err
		}
		if pending || s.active() {
			again = activePoll
		}
	}
	return again, nil
}

func (s *subject) isIn(states ...mirrorlink.State) bool {
	return slices.ContainsFunc(s.topics, func(t mirrorplan.Topic) bool { return slices.Contains(states, t.Link.State) })
}

// active reports whether the Mirror is likely to change within seconds.
func (s *subject) active() bool {
	return s.isIn(mirrorlink.Discarding, mirrorlink.Finishing, mirrorlink.Closing) || s.discovery.isRunning() && len(s.topics) == 0 ||
		slices.ContainsFunc(s.topics, func(t mirrorplan.Topic) bool {
			return t.Changes() && (t.Problem == nil || t.Problem.Reason != hwv1alpha1.ReasonRefused)
		})
}

// verdicts judges all mirrored partitions of a cluster.
func verdicts(o mirrorplan.Observed, subjects []*subject) map[cluster.PartitionRef]nodeapi.MirrorProblem {
	all := map[cluster.PartitionRef]nodeapi.MirrorProblem{}
	for topic := range o.Image.Topics() {
		link := mirrorlink.Of(o.Image, topic.Name)
		if !link.ReadOnly() {
			continue
		}
		owner := slices.IndexFunc(subjects, func(s *subject) bool { return s.Name == link.Mirror })
		for index, p := range o.Progress(topic) {
			problem := mirrorplan.Judge(link, p)
			if owner >= 0 && p == nil && time.Since(subjects[owner].reportedAt) < mirrorplan.MaxLag {
				continue // The Partition keeps its condition through an election or a missed report.
			} else if owner < 0 {
				problem = nodeapi.Problemf(hwv1alpha1.ReasonMirrorNotFound, "Mirror %s no longer exists; create it again to continue the copy, or to promote the topic", link.Mirror)
			}
			all[cluster.PartitionRef{Topic: topic.Name, Index: int32(index)}] = *cmp.Or(problem, &nodeapi.MirrorProblem{})
		}
	}
	return all
}
