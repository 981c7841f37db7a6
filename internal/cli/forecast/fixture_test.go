package forecast

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

const partitionBytes = 1000

// fixture is a cluster that earlier simulations have built.
type fixture struct {
	testing.TB
	traffic rebalance.TrafficReports
	last    *simulation
	// reject is the real API server's response to a dry run.
	reject func(client.Object) error
}

func objectMeta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "default", Name: name, UID: types.UID("uid-" + name), Generation: 1}
}

func newReplicaSet(brokers int32) *hwv1alpha1.ReplicaSet {
	return &hwv1alpha1.ReplicaSet{ObjectMeta: objectMeta("logs"), Spec: hwv1alpha1.ReplicaSetSpec{
		ClientAccess: hwv1alpha1.ClientAccessOpen, Replicas: brokers, Quorum: hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumDedicated},
		Storage: hwv1alpha1.StorageSpec{Size: resource.MustParse("1Gi")}, Defaults: &hwv1alpha1.Defaults{MinInSyncReplicas: new(int32(2))},
	}}
}

// pinned returns partition 0 of a topic on the given brokers.
func pinned(topic string, brokers ...int32) *hwv1alpha1.Partition {
	return &hwv1alpha1.Partition{ObjectMeta: objectMeta(topic), Spec: hwv1alpha1.PartitionSpec{
		ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: "logs"}, Assignment: brokers,
	}}
}

// partitions returns the Partitions of a topic, which are named TOPIC-INDEX.
func partitions(topic string, count, factor int32) (objects []client.Object) {
	for index := range count {
		p := pinned(fmt.Sprint(topic, "-", index))
		if p.Spec.Topic, p.Spec.Index = topic, index; index == 0 {
			p.Spec.ReplicationFactor = &factor
		}
		objects = append(objects, p)
	}
	return objects
}

func newFixture(t testing.TB, rs *hwv1alpha1.ReplicaSet, objects ...client.Object) *fixture {
	f := &fixture{TB: t}
	f.apply(append(objects, rs)...)
	return f
}

func (f *fixture) input(applied []client.Object) Input {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(hwv1alpha1.AddToScheme(scheme))
	in, live := Input{Applied: applied}, fake.NewClientBuilder().WithScheme(scheme)
	if f.last == nil {
		in.ReplicaSet = applied[len(applied)-1].(*hwv1alpha1.ReplicaSet)
	} else {
		in.ReplicaSet, in.Observed = f.last.replicaSet(), f.observed()
		for _, objects := range f.last.api.objects {
			for _, object := range objects {
				switch object.(type) {
				case *corev1.Pod, *corev1.PersistentVolumeClaim:
					in.Existing = append(in.Existing, object)
					live.WithObjects(clone(object))
				case *hwv1alpha1.Topic, *hwv1alpha1.Partition:
					in.Existing = append(in.Existing, object)
				case *eventsv1.Event:
				default:
					live.WithObjects(clone(object))
				}
			}
		}
	}
	in.API = interceptor.NewClient(live.Build(), f.dryRunsOnly())
	return in
}

// dryRunsOnly fails the test if a write reaches the real API server.
func (f *fixture) dryRunsOnly() interceptor.Funcs {
	check := func(object client.Object, dryRun []string) error {
		if !slices.Contains(dryRun, metav1.DryRunAll) {
			f.Errorf("%s %s was written", apiview.Kind(object), object.GetName())
		}
		if f.reject == nil {
			return nil
		}
		return f.reject(object)
	}
	return interceptor.Funcs{
		Create: func(_ context.Context, _ client.WithWatch, o client.Object, options ...client.CreateOption) error {
			return check(o, (&client.CreateOptions{}).ApplyOptions(options).DryRun)
		},
		Patch: func(_ context.Context, _ client.WithWatch, o client.Object, _ client.Patch, options ...client.PatchOption) error {
			return check(o, (&client.PatchOptions{}).ApplyOptions(options).DryRun)
		},
		Update: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.UpdateOption) error {
			return check(o, nil)
		},
		Delete: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.DeleteOption) error {
			return check(o, nil)
		},
	}
}

func (f *fixture) observed() Observed {
	if len(all[*corev1.Pod](f.last.api.store)) == 0 {
		return Observed{}
	}
	o := Observed{Image: f.last.kafka.controller.Image(), Quorum: f.last.kafka.quorum, Sizes: map[cluster.PartitionRef]int64{}}
	o.Traffic = f.traffic
	for topic := range o.Image.Topics() {
		for index := range topic.Partitions() {
			o.Sizes[cluster.PartitionRef{Topic: topic.Name, Index: index}] = partitionBytes
		}
	}
	return o
}

// apply makes the outcome of a change the fixture's state.
func (f *fixture) apply(objects ...client.Object) {
	f.Helper()
	s, err := run(f.Context(), f.input(objects))
	if err != nil {
		f.Fatal(err)
	}
	f.last = s
	for _, claim := range all[*corev1.PersistentVolumeClaim](s.api.store) {
		claim.Status = corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound, Capacity: claim.Spec.Resources.Requests.DeepCopy()}
	}
}

func (f *fixture) plan(objects ...client.Object) *Plan {
	f.Helper()
	plan, err := Change(f.Context(), f.input(objects))
	if err != nil {
		f.Fatal(err)
	}
	return plan
}

// edited returns a stored object as a dry run of the edit would.
func edited[T client.Object](f *fixture, name string, edit func(T)) T {
	object := clone(get[T](f.last.api.store, name)).(T)
	edit(object)
	object.SetGeneration(object.GetGeneration() + 1)
	return object
}

func (f *fixture) spec(edit func(*hwv1alpha1.ReplicaSetSpec)) *hwv1alpha1.ReplicaSet {
	return edited(f, "logs", func(rs *hwv1alpha1.ReplicaSet) { edit(&rs.Spec) })
}

// lag takes a broker out of all ISRs and leaves it running.
func (f *fixture) lag(id ident.NodeID) {
	f.Helper()
	c := f.last.kafka.controller
	broker, _ := c.Image().Broker(id)
	if err := c.StartBroker(id, broker.LogDirs[0], RackOf(c.Image(), int32(id))); err != nil {
		f.Fatal(err)
	}
}

// expect compares the steps and the reasons of the blockers, one per line.
func (f *fixture) expect(plan *Plan, want ...string) {
	f.Helper()
	var got []string
	for _, s := range plan.Steps {
		got = append(got, fmt.Sprintf("%d %s %s: %s", s.Stage, s.Action, s.Target, s.Detail))
	}
	for _, b := range plan.Blockers {
		got = append(got, fmt.Sprintf("blocked %s %s: %s", b.Object, b.Reason, b.Message))
	}
	f.equal(want, got)
}

func (f *fixture) equal(want, got any) {
	f.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		f.Errorf("(-want +got):\n%s\ngot %#v", diff, got)
	}
}
