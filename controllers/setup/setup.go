package setup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	ctrl "sigs.k8s.io/controller-runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/deletions"
	"github.com/highwater-io/highwater/controllers/mirror"
	"github.com/highwater-io/highwater/controllers/partition"
	"github.com/highwater-io/highwater/controllers/replicaset"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tokenkeys"
	"github.com/highwater-io/highwater/controllers/topic"
	"github.com/highwater-io/highwater/controllers/user"
)

// The operator releases its finalizers when its own or a watched namespace is deleted.
// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get;watch

// managedLabels are on every object that the operator makes.
func managedLabels() map[string]string {
	return map[string]string{"app.kubernetes.io/managed-by": specs.ManagedBy}
}

// Options are what differs between the operator and tests.
type Options struct {
	// NodeImage is what nodes run when a ReplicaSet names no image.
	NodeImage string
	// Flapping is when a replica counts as flapping; zero is partition.DefaultFlapping.
	Flapping partition.FlappingRule
	// Pace is the time between writes of a ReplicaSet's counts; zero is replicaset.DefaultPace.
	Pace time.Duration
	// PlatformAssignsIDs omits the default user and group IDs from pods, as OpenShift requires.
	PlatformAssignsIDs bool
	// MinReady is the default of spec.updateStrategy.minReadySeconds.
	MinReady time.Duration
	// ProbeRoutes connects to the addresses of TLSRoutes and Routes, and reports those that lead to no broker.
	ProbeRoutes bool
	// Operator identifies the operator in NetworkPolicies. It is nil outside the Kubernetes cluster.
	Operator *specs.OperatorPods
	// Namespaces are those that were given to CacheOptions. nil means all.
	Namespaces *[]string
	// LocalHosts is that of replicaset.Reconciler.
	LocalHosts []string
	// Metrics, if set, receives the metrics that need the connections to the clusters.
	Metrics prometheus.Registerer
}

// Controllers adds the controllers and the connections to the clusters that they share. open makes a connection. ctx
// ends with the manager.
func Controllers(ctx context.Context, mgr ctrl.Manager, open cluster.Opener, o Options) error {
	if o.Flapping == (partition.FlappingRule{}) {
		o.Flapping = partition.DefaultFlapping
	}
	if o.Pace == 0 {
		o.Pace = replicaset.DefaultPace
	}
	var watched []string
	if o.Namespaces != nil && len(*o.Namespaces) > 0 {
		watched = *o.Namespaces
		mgr = scopedManager{mgr, watched}
	}
	// The Partition reconciler only checks whether pods and PVCs exist or are being deleted, which a summary shows. Completing
	// them would cost several requests for each Partition during an outage.
	withSummaries := mgr.GetClient()
	mgr = completingManager{mgr}
	if err := caches.AddPartitionIndexes(ctx, mgr.GetFieldIndexer()); err != nil {
		return err
	}
	first := &report.Precedence{}
	clusters := cluster.NewRegistry(withPrecedence(open, first))
	if err := mgr.Add(clusters); err != nil {
		return fmt.Errorf("add the cluster connections: %w", err)
	}
	if o.Metrics != nil {
		if err := o.Metrics.Register(partition.FlappingCollector{Cache: mgr.GetCache(),
			Clusters: clusters}); err != nil {
			return fmt.Errorf("register the metrics: %w", err)
		}
	}
	events, statuses := report.NewEvents(mgr.GetClient()), leanStatuses{mgr.GetClient().Status()}
	tokenKeys, err := tokenkeys.New(mgr.GetConfig())
	if err != nil {
		return err
	}
	sets := &replicaset.Reconciler{
		Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Clusters: clusters, DefaultImage: o.NodeImage, Pace: o.Pace,
		PlatformAssignsIDs: o.PlatformAssignsIDs, MinReady: o.MinReady, Operator: o.Operator, WatchedNamespaces: watched,
		Events: events, Statuses: report.NewStatuses(hwv1alpha1.KindReplicaSet, statuses), TokenKeys: tokenKeys, Precedence: first,
		ProbeRoutes: o.ProbeRoutes, LocalHosts: o.LocalHosts,
	}
	if err := sets.SetUp(mgr, clusters.Subscribe(ctx)); err != nil {
		return err
	}
	partitions := &partition.Reconciler{
		Client: withSummaries, Clusters: clusters, Flapping: o.Flapping, Precedence: first,
		Events: events, Statuses: report.NewStatuses(hwv1alpha1.KindPartition, statuses),
	}
	if err := partitions.SetUp(mgr, clusters.Subscribe(ctx)); err != nil {
		return err
	}
	startUsers := func() error {
		users := user.New(mgr, clusters, events, report.NewStatuses(hwv1alpha1.KindUser, statuses), o.NodeImage)
		if err := errors.Join(sets.WatchUsers(mgr.GetCache()), users.SetUp(ctx, mgr, clusters.Subscribe(ctx))); err != nil {
			return err
		}
		return whenServed(mgr, hwv1alpha1.KindTopic, func() error { return users.WatchTopics(mgr.GetCache()) })
	}
	if err := whenServed(mgr, hwv1alpha1.KindUser, startUsers); err != nil {
		return err
	}
	mirrors := &mirror.Reconciler{
		Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Clusters: clusters, Events: events, Statuses: report.NewStatuses(hwv1alpha1.KindMirror, statuses),
	}
	if err := whenServed(mgr, hwv1alpha1.KindMirror, func() error { return mirrors.SetUp(mgr, clusters.Subscribe(ctx)) }); err != nil {
		return err
	}
	topics := &topic.Reconciler{
		Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Clusters: clusters, Precedence: first,
		Events: events, Statuses: report.NewStatuses(hwv1alpha1.KindTopic, statuses),
	}
	return whenServed(mgr, hwv1alpha1.KindTopic, func() error {
		if err := caches.AddTopicIndexes(ctx, mgr.GetFieldIndexer()); err != nil {
			return err
		}
		if err := errors.Join(sets.WatchTopics(mgr.GetCache()), partitions.WatchTopics(mgr.GetCache())); err != nil {
			return err
		}
		deleted := &deletions.Reconciler{Client: mgr.GetClient(), Clusters: clusters, Events: events}
		return errors.Join(topics.SetUp(mgr, clusters.Subscribe(ctx)), deleted.SetUp(mgr, clusters.Subscribe(ctx)))
	})
}

// withPrecedence reports each change to the table before any controller can react to it.
func withPrecedence(open cluster.Opener, table *report.Precedence) cluster.Opener {
	return func(target cluster.Target, notify func(cluster.Change)) cluster.Connection {
		return open(target, func(change cluster.Change) {
			table.Changed(change.ReplicaSet, change.Partitions)
			notify(change)
		})
	}
}
