package forecast

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/partition"
	"github.com/highwater-io/highwater/controllers/replicaset"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/topic"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// MaxRounds bounds a simulation. A restart takes about 5 rounds, and a batch of concurrent reassignments takes 1.
const MaxRounds = 100_000

// Input is a change to one ReplicaSet or its topics, and the state to which it applies.
type Input struct {
	// API is the real API server. Change reads from it and sends it dry runs.
	API client.Client
	// ReplicaSet is the stored object. If the change creates it, it is the one in Applied.
	ReplicaSet *hwv1alpha1.ReplicaSet
	// Existing has the ReplicaSet's pods and PVCs, and all Topics and Partitions of the namespace.
	Existing []client.Object
	// Applied has the ReplicaSet, Topics and Partitions of the change, as a dry run returned them.
	Applied  []client.Object
	Observed Observed

	// topicsOnly leaves the ReplicaSet unreconciled.
	topicsOnly bool
}

type simulation struct {
	// current is the ReplicaSet before the change, with the spec in force.
	current *resolved.ReplicaSet
	api     *apiServer
	kafka   *kafka
	rec     *recorder
	// topicsOnly is that of the Input.
	topicsOnly bool

	// reconcilers has the operator's reconcilers by kind.
	reconcilers map[string]reconcile.Reconciler
	// changed has the Kafka topics that the change names, and active those whose objects may need reconciling.
	changed, active map[string]bool
	// regranted has the namespaces whose grant the change edits.
	regranted map[string]bool

	starting map[string]bool
	stopped  map[string]stoppedPod
	// lastEvent gives the reason for the deletion that follows it.
	lastEvent eventsv1.Event
	// awaitsWindow describes the work that waited for a maintenance window in the last round, if any.
	awaitsWindow string
	// probed has the PVCs with which the operator has tested storage classes.
	probed []*corev1.PersistentVolumeClaim
}

// Change returns what the operator would do if the objects were applied now.
func Change(ctx context.Context, in Input) (*Plan, error) {
	s, err := run(ctx, in)
	if err != nil {
		return nil, fmt.Errorf("plan for ReplicaSet %s: %w", in.ReplicaSet.Name, err)
	}
	s.reportBlockers(in.Applied)
	s.warnOfMissingClasses(ctx)
	s.reportBucket()
	s.reportRelay()
	s.reportClientZones(in.Observed.Image)
	s.reportRoutes()
	s.reportRestore()
	s.reportRestorePoints()
	s.reportTopicRestores()
	s.reportLostTolerance(in.Observed.Image)
	s.reportPartitionObjects(in.Existing)
	s.reportDisplacedTopics(in.Existing)
	plan := s.rec.finish(s.kafka.copiedBytes)
	plan.Losses = s.losses(in)
	s.reportVoterRacks(plan, in)
	s.reportAssumptions(plan)
	s.reportLoads(plan, in.Observed)
	return plan, nil
}

func run(ctx context.Context, in Input) (*simulation, error) {
	ctx = logr.NewContext(ctx, logr.Discard())
	s, err := newSimulation(ctx, in)
	if err != nil {
		return nil, err
	}
	for range MaxRounds {
		before := s.version()
		if err := s.round(ctx); err != nil || s.version() == before && !s.openWindow() && !s.upgradeWithoutMetadata() {
			return s, err
		}
	}
	return nil, fmt.Errorf("the operator has not finished after %d rounds; split the change, or raise spec.reassignment.maxConcurrent", MaxRounds)
}

func newSimulation(ctx context.Context, in Input) (s *simulation, err error) {
	s = &simulation{
		current: omission.InForce(in.ReplicaSet), rec: newRecorder(in.ReplicaSet.Namespace, in.ReplicaSet.Name), topicsOnly: in.topicsOnly,
		changed: map[string]bool{}, active: map[string]bool{}, starting: map[string]bool{}, stopped: map[string]stoppedPod{},
	}
	s.api = newAPIServer(in.API, s.rec, s.onWrite)
	s.api.listed[reflect.TypeFor[*hwv1alpha1.Topic]()], s.api.listed[reflect.TypeFor[*hwv1alpha1.Partition]()] = true, true
	for _, object := range slices.Concat([]client.Object{in.ReplicaSet}, in.Existing, in.Applied) {
		s.api.load(prepare(object))
	}
	s.regranted = changedGrants(s.current, s.inForce())
	s.selectTopics(in.Applied)
	s.resumeStarts()
	if in.Observed.Image == nil && !s.hasData() {
		in.Observed.Image = metadata.Empty()
	}
	if s.kafka, err = newKafka(in.Observed, specs.MinInSyncReplicas(s.current), s.rec); err != nil {
		return nil, err
	}
	s.kafka.initialFeatures = initialFeatures(s.inForce())
	clusters := cluster.NewRegistry(func(cluster.Target, func(cluster.Change)) cluster.Connection { return s.kafka })
	if id, err := ident.ParseUUID(in.ReplicaSet.Status.ClusterID); err == nil {
		clusters.Ensure(cluster.Target{ReplicaSet: s.current.Key(), UID: in.ReplicaSet.UID, ClusterID: id})
	}
	s.reconcilers = newReconcilers(s.api, clusters, s.podDefaults(), s.onProgress)
	return s, errors.Join(caches.AddPartitionIndexes(ctx, s.api), caches.AddTopicIndexes(ctx, s.api))
}

func newReconcilers(api client.Client, clusters *cluster.Registry, defaults specs.Defaults, onProgress func(reason, message string)) map[string]reconcile.Reconciler {
	events := report.NewEvents(api)
	partitions := &partition.Reconciler{
		Client: api, Clusters: clusters, Flapping: partition.DefaultFlapping,
		Events: events, Statuses: report.NewStatuses(hwv1alpha1.KindPartition, api),
	}
	partitions.TopicsServed.Store(true)
	return map[string]reconcile.Reconciler{
		hwv1alpha1.KindPartition: partitions,
		hwv1alpha1.KindTopic: &topic.Reconciler{
			Client: api, Live: api, Clusters: clusters, Events: events, Statuses: report.NewStatuses(hwv1alpha1.KindTopic, api),
		},
		hwv1alpha1.KindReplicaSet: &replicaset.Reconciler{
			Client: api, Live: api, Clusters: clusters, DefaultImage: defaults.Image, PlatformAssignsIDs: defaults.PlatformAssignsIDs,
			Events: events, Statuses: report.NewStatuses(hwv1alpha1.KindReplicaSet, api), AssumeCertificates: true, OnProgress: onProgress,
			AssumeRoutes: true, AssumeInstantCopies: true,
		},
	}
}

// prepare returns a copy of an object without what would make the reconcilers wait: minReadySeconds, and a status that
// is newer than the metadata.
func prepare(object client.Object) client.Object {
	object = clone(object)
	switch object := object.(type) {
	case *hwv1alpha1.ReplicaSet:
		object.Status.AsOf = nil
		if strategy := object.Spec.UpdateStrategy; strategy != nil {
			strategy.MinReadySeconds = nil
		}
	case *hwv1alpha1.Topic:
		object.Status.AsOf = nil
	case *hwv1alpha1.Partition:
		object.Status.AsOf = nil
	}
	return object
}

// hasData reports whether a node has run before, possibly under an earlier ReplicaSet.
func (s *simulation) hasData() bool {
	return s.current.Status.Quorum != nil || slices.ContainsFunc(all[*corev1.PersistentVolumeClaim](s.api.store), func(c *corev1.PersistentVolumeClaim) bool {
		identity, _ := specs.RetainedClaimIdentity(s.current, c)
		return identity.Formatted
	})
}

// podDefaults infers the operator's flags from a pod that it has created. They affect only the dry runs of pods.
func (s *simulation) podDefaults() specs.Defaults {
	for _, pod := range all[*corev1.Pod](s.api.store) {
		if image, security := apiview.ContainerImage(pod, specs.ContainerName), pod.Spec.SecurityContext; image != "" && security != nil {
			return specs.Defaults{Image: image, PlatformAssignsIDs: security.RunAsUser == nil}
		}
	}
	return specs.Defaults{Image: "highwater", PlatformAssignsIDs: true}
}

// inForce returns the ReplicaSet with its held omissions.
func (s *simulation) inForce() *resolved.ReplicaSet { return omission.InForce(s.replicaSet()) }

func (s *simulation) replicaSet() *hwv1alpha1.ReplicaSet {
	return get[*hwv1alpha1.ReplicaSet](s.api.store, s.current.Name)
}

// version grows with every change.
func (s *simulation) version() int64 { return int64(s.rec.changes) + int64(s.kafka.offset()) }

// round lets the surroundings react to the previous round, and then reconciles each object once.
func (s *simulation) round(ctx context.Context) error {
	s.rec.stageOpen, s.awaitsWindow = false, ""
	if err := s.runKubelets(); err != nil {
		return err
	}
	if err := s.followLeadersBucket(); err != nil {
		return err
	}
	s.askReplacedLocations()
	s.reportOIDCKeys()
	s.kafka.replicate()
	s.kafka.cause = s.causeOfMove
	if !s.topicsOnly {
		if err := s.reconcile(ctx, s.current.Object()); err != nil {
			return err
		}
	}
	objects := s.topicObjects()
	for _, name := range slices.Sorted(maps.Keys(s.active)) {
		s.kafka.cause = func(string, []int32, []int32) string { return "to match the spec of topic " + name }
		before := s.version()
		for _, object := range objects[name] {
			if idle(object) {
				continue
			}
			if err := s.reconcile(ctx, object); err != nil {
				return err
			}
		}
		if s.version() == before && !slices.ContainsFunc(objects[name], pending) {
			delete(s.active, name)
		}
	}
	return nil
}

func (s *simulation) reconcile(ctx context.Context, object client.Object) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	_, err := s.reconcilers[apiview.Kind(object)].Reconcile(ctx, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(object)})
	return err
}
