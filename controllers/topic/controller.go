package topic

import (
	"cmp"
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// finalizer lets the operator apply the deletion policy. The Topic's witness has it too.
const finalizer = "replication.highwater.dev/topic"

// Delays before the next reconciliation, unless a watch triggers it earlier.
const (
	afterRace      = 50 * time.Millisecond
	afterRequest   = topicadmin.AfterRequest
	afterRejection = topicadmin.AfterRejection
)

// Reconciler reconciles Topics.
type Reconciler struct {
	// Client reads from the cache, and Live from the API server.
	Client client.Client
	Live   client.Reader
	// Events writes events, and Statuses the status.
	Events   *report.Events
	Statuses *report.Statuses
	// Clusters are the connections to the clusters.
	Clusters *cluster.Registry
	// Precedence, if set, lets the ReplicaSet's status go first.
	Precedence *report.Precedence

	// deletionStarts maps the UID of a terminating Topic to the time of the first attempt to finalize it.
	deletionStarts sync.Map
	// orphaned has the UIDs of the Topics that the watch has delivered during a deletion with --cascade=orphan.
	orphaned sync.Map
	// groupRestores maps the UID of a Topic to its *groupRestore.
	groupRestores sync.Map
	// lossyElections maps the UID of a Topic to its reportedElections.
	lossyElections sync.Map
	tenantLocks    tenants.Locks
	summaries      report.Summaries
}

// +kubebuilder:rbac:groups=replication.highwater.dev,resources=topics,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=topics/status,verbs=patch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=topics/finalizers,verbs=update
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=partitions,verbs=get;list;watch;create;patch;delete

// Reconcile reconciles one Topic.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	t := &hwv1alpha1.Topic{}
	err := r.Client.Get(ctx, request.NamespacedName, t)
	var again time.Duration
	has := controllerutil.ContainsFinalizer(t, finalizer)
	switch needs := r.needsFinalizer(ctx, t); {
	case err != nil:
		err = client.IgnoreNotFound(err)
	case r.Statuses.Behind(t):
		again = afterRace
	case !t.DeletionTimestamp.IsZero():
		again, err = r.finalize(ctx, t)
	case needs && !has:
		_, err = finalizers.Add(ctx, r.Client, t, finalizer)
	case has && !needs:
		_, err = finalizers.Remove(ctx, r.Client, t, finalizer)
	default:
		t.Status.Conditions = report.OwnConditions(hwv1alpha1.KindTopic, t.Status.Conditions)
		again, err = r.reconcile(ctx, t)
	}
	switch {
	case apierrors.IsConflict(err):
		return ctrl.Result{RequeueAfter: afterRace}, nil
	case err != nil:
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: again}, nil
}

// reconcile returns when to run again at the latest, or 0 to wait for a change.
func (r *Reconciler) reconcile(ctx context.Context, t *hwv1alpha1.Topic) (again time.Duration, err error) {
	o, connection, err := r.observe(ctx, t)
	if err != nil || o.stale() {
		return afterRequest, err
	}
	o.importManagedKeys()
	if o.clusterReplaced() {
		if again, err := r.startOver(ctx, &o); err != nil || again > 0 {
			return again, err
		}
	}
	rejected := o.judge()
	if rejected.reason == "" && len(o.strays) > 0 {
		return afterRace, r.takeBack(ctx, o)
	}
	if o.requestObsolete(rejected) {
		if !withdrawObsolete(ctx, connection, &o) {
			again = afterRequest
		}
		rejected = o.judge()
	}
	if rejected.reason == "" && tenancy.IsTenant(t) && o.plan() != (request{}) {
		if granted, err := tenants.InGrantedNamespace(ctx, r.Live, t, o.set); err != nil || !granted {
			return afterRequest, err
		}
		// The lock lasts until the metadata has the new partitions, which the next Topic then counts.
		unlock := r.tenantLocks.TryLock(t)
		if unlock == nil {
			return afterRace, nil
		}
		defer unlock()
		o.state = connection.State()
		rejected = o.judge()
	}
	if rejected.reason == "" && o.claimPending() && o.state.Image != nil {
		if err := r.observeLive(ctx, &o); err != nil {
			return 0, err
		}
		rejected = o.judge()
	}
	var sent topicadmin.Outcome
	if rejected.reason == "" {
		planned := o.plan()
		if sent = send(ctx, connection, &o, planned); planned != (request{}) {
			again, rejected = afterRequest, o.judge()
		}
	}
	applied, err := r.apply(ctx, connection, o)
	if err != nil {
		return 0, err
	}
	sent.Refused, sent.Unknown = cmp.Or(sent.Refused, applied.Refused), sent.Unknown || applied.Unknown
	o.groups = r.restoreGroups(ctx, connection, o)
	// The status is written even if a Partition cannot be, so that a recorded claim or count is not delayed.
	obstacle, syncErr := r.syncChildren(ctx, o)
	now := time.Now().Truncate(time.Second)
	next := status(o, rejected, sent, obstacle, metav1.NewTime(now))
	// The deletion of another topic can make room within the tenant's limit.
	if sent.Refused != nil || rejected.reason == hwv1alpha1.ReasonRefused || obstacle.reason != "" || rejected.reason == hwv1alpha1.ReasonOutsideGrant && connection != nil {
		again = afterRejection
	}
	if o.state.AwaitsImport {
		again = cmp.Or(again, cluster.ImportRecheck)
	}
	var warnings []report.Event
	var untilUnavailable time.Duration
	if o.manages(next.TopicID) {
		_, untilUnavailable = topicplan.QuorumLost(o.set, o.state, t.UID, o.now)
		warnings = o.desired().Warnings(o.configState(&next), t.Generation, t.Status.ObservedGeneration != t.Generation)
		if err := r.reportLossyElections(ctx, o); err != nil {
			return 0, err
		}
	}
	rechecks := []time.Duration{report.StallRecheck(next.Conditions, now), restoreRecheck(o, &next), queueRecheck(o, &next), fullRecheck(o, &next)}
	for _, after := range append(rechecks, applied.Again, untilUnavailable) {
		if after > 0 {
			again = min(cmp.Or(again, after), after)
		}
	}
	return again, cmp.Or(r.writeStatus(ctx, t, &next, warnings...), syncErr)
}

func (r *Reconciler) writeStatus(ctx context.Context, t *hwv1alpha1.Topic, next *hwv1alpha1.TopicStatus,
	more ...report.Event) error {
	if equality.Semantic.DeepEqual(&t.Status, next) {
		return nil
	}
	all := append(events(t, next), more...)
	if next.PartitionObjects == hwv1alpha1.PartitionObjectsNone {
		all = r.summaries.Filter(t, append(all, healthEvents(t, next)...), time.Now())
	}
	if err := r.Events.Write(ctx, hwv1alpha1.KindTopic, t, all...); err != nil {
		return err
	}
	return r.Statuses.Apply(ctx, t, next)
}
