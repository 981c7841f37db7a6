package topic

import (
	"context"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func fakeAPI(t *testing.T, objects ...client.Object) client.Client {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).Build()
}

func TestASwitchKeepsAPinThatTheCacheLacks(t *testing.T) {
	o := created(orders(3, 2, nil))
	o.t.Spec.PartitionObjects, o.t.Spec.DeletionPolicy = hwv1alpha1.PartitionObjectsNone, nil
	api := fakeAPI(t, newChild(o.t, 0, "first"), newChild(o.t, 1, "just-pinned"), newChild(o.t, 2, "plain"))
	list := func(ctx context.Context) (all []hwv1alpha1.Partition, names []string) {
		var stored hwv1alpha1.PartitionList
		if err := api.List(ctx, &stored); err != nil {
			t.Fatal(err)
		}
		for _, p := range stored.Items {
			names = append(names, p.Name)
		}
		return stored.Items, names
	}
	cached, _ := list(t.Context())
	o.setPartitions(cached)
	pinned := o.children[1].DeepCopy()
	pinned.Spec.ReplicationFactor, pinned.Spec.Assignment = nil, []int32{1, 0}
	if err := api.Update(t.Context(), pinned); err != nil {
		t.Fatal(err)
	}
	obstacle, err := (&Reconciler{Client: api}).syncChildren(t.Context(), o)
	if _, got := list(t.Context()); err != nil || obstacle.reason != "" || !slices.Equal(got, []string{"just-pinned"}) {
		t.Errorf("got %v, %+v, %v", got, obstacle, err)
	}
}

func TestManagedKeysOfAnEarlierReleaseComeFromIndex0(t *testing.T) {
	for objects, want := range map[hwv1alpha1.PartitionObjects][]string{"": {"retention.ms"}, hwv1alpha1.PartitionObjectsAll: nil} {
		o := created(orders(3, 2, nil))
		first := newChild(o.t, 0, "first")
		first.Status.TopicID, first.Status.ManagedConfigKeys = o.t.Status.TopicID, []string{"retention.ms"}
		o.setPartitions([]hwv1alpha1.Partition{*first})
		o.t.Status.PartitionObjects = objects
		if o.importManagedKeys(); !slices.Equal(o.t.Status.ManagedConfigKeys, want) {
			t.Errorf("with status.partitionObjects %q, got %v, want %v", objects, o.t.Status.ManagedConfigKeys, want)
		}
	}
}

func TestAnOutdatedSpecIsNotApplied(t *testing.T) {
	o := created(orders(3, 2, map[string]string{"retention.ms": "1000"}))
	o.t.Spec.PartitionObjects, o.t.Spec.DeletionPolicy = hwv1alpha1.PartitionObjectsNone, nil
	for generation, requests := range map[int64]int{o.t.Generation: 1, o.t.Generation + 1: 0} {
		latest, c := o.t.DeepCopy(), clustertest.New()
		latest.Generation = generation
		api := fakeAPI(t, latest)
		_, err := (&Reconciler{Client: api, Live: api}).apply(t.Context(),
			c.Open(cluster.Target{}, func(cluster.Change) {}), o)
		if err != nil || len(c.Calls()) != requests {
			t.Errorf("generation %d: sent %q, error %v", generation, c.Calls(), err)
		}
	}
}

func TestAChangeWaitsUntilThePartitionsHaveIt(t *testing.T) {
	o := created(orders(3, 2, map[string]string{"retention.ms": "1000"}))
	current := newChild(o.t, 0, "first")
	outdated := current.DeepCopy()
	outdated.Spec.Config = map[string]hwv1alpha1.ConfigValue{"retention.ms": "1"}
	for first, requests := range map[*hwv1alpha1.Partition]int{current: 1, outdated: 0} {
		o.setPartitions([]hwv1alpha1.Partition{*first})
		api, c := fakeAPI(t, o.t.DeepCopy()), clustertest.New()
		_, err := (&Reconciler{Client: api, Live: api}).apply(t.Context(), c.Open(cluster.Target{}, func(cluster.Change) {}), o)
		if err != nil || len(c.Calls()) != requests {
			t.Errorf("with the config %v on index 0: sent %q, error %v", first.Spec.Config, c.Calls(), err)
		}
	}
}

func TestWithoutMetadataOnlyAnAcceptedSpecStaysAccepted(t *testing.T) {
	o := created(orders(3, 2, nil))
	o.state.Image = nil
	for stored, pending := range map[metav1.Condition]bool{
		{Status: metav1.ConditionTrue, ObservedGeneration: o.t.Generation}:     false,
		{Status: metav1.ConditionTrue, ObservedGeneration: o.t.Generation - 1}: true,
		{Status: metav1.ConditionUnknown, ObservedGeneration: o.t.Generation}:  true,
	} {
		stored.Type = hwv1alpha1.TopicAccepted
		o.t.Status.Conditions = []metav1.Condition{stored}
		if got := o.configState(&o.t.Status).Pending; got != pending {
			t.Errorf("after %+v, pending is %t", stored, got)
		}
	}
}

func TestAnUnknownDefaultChangesNothing(t *testing.T) {
	o := created(orders(3, 2, nil))
	o.set, o.t.Status.PartitionObjects = nil, hwv1alpha1.PartitionObjectsNone
	if o.wantsChild(1) {
		t.Error("a Topic wants Partitions because its ReplicaSet is missing")
	}
}

func TestWorstPartitionsHaveEachKindOfProblem(t *testing.T) {
	states := make([]state, 20)
	for i := range states {
		states[i].committed = &metadata.Partition{}
		states[i].set(metav1.Condition{Type: hwv1alpha1.PartitionInSync, Status: metav1.ConditionFalse})
		if i >= 10 {
			states[i].set(metav1.Condition{Type: hwv1alpha1.PartitionMinISRSatisfied, Status: metav1.ConditionFalse})
		}
	}
	states[15].set(metav1.Condition{Type: hwv1alpha1.PartitionReady, Status: metav1.ConditionFalse,
		Reason: hwv1alpha1.ReasonNoLeader})
	states[4].set(metav1.Condition{Type: hwv1alpha1.PartitionCompacted, Status: metav1.ConditionFalse})
	var got []int32
	for _, u := range worstPartitions(states) {
		got = append(got, u.Index)
	}
	if want := []int32{15, 10, 11, 12, 13, 14, 16, 4}; !slices.Equal(got, want) ||
		len(problems) > hwv1alpha1.MaxWorstPartitions {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestATopicWithAnOutageThatItDoesNotShowGoesFirst(t *testing.T) {
	c, o := clustertest.New(), created(nil)
	c.Follow(1000, 1)
	c.MakeTopic(*orders(3, 3, nil))
	o.t.Status = hwv1alpha1.TopicStatus{
		Partitions: 3, OnlinePartitions: 3, InSyncPartitions: 3,
		Conditions: []metav1.Condition{{Type: hwv1alpha1.TopicAccepted, Status: metav1.ConditionTrue}},
	}
	connection := c.Open(cluster.Target{}, func(cluster.Change) {})
	expect := func(want fairqueue.Rank) {
		t.Helper()
		if got := queueRank(o.t, connection.State().Image, 2); got != want {
			t.Errorf("got rank %d, want %d", got, want)
		}
	}
	expect(fairqueue.Recheck)
	c.ISR("orders", 1, 0, 0, 1)
	expect(fairqueue.Changed)
	c.ISR("orders", 1, 0, 0)
	expect(fairqueue.Critical)
}

func TestAnInvalidPinStallsItsTopic(t *testing.T) {
	o, pin := created(orders(3, 2, nil)), view(0, 1)
	pin.Status.Conditions = []metav1.Condition{
		{Type: hwv1alpha1.PartitionAccepted, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonInvalidSpec,
			Message: "move spec.config"},
		{Type: hwv1alpha1.ConditionStalled, Status: metav1.ConditionTrue},
	}
	o.views = map[int32]*hwv1alpha1.Partition{1: pin}
	next := status(o, rejection{}, topicadmin.Outcome{}, rejection{}, metav1.Unix(200, 0))
	c := meta.FindStatusCondition(next.Conditions, hwv1alpha1.TopicAccepted)
	if c.Reason != hwv1alpha1.ReasonInvalidSpec || c.Message != "Partition view: move spec.config" ||
		!meta.IsStatusConditionTrue(next.Conditions, hwv1alpha1.ConditionStalled) {
		t.Errorf("got %+v", next.Conditions)
	}
}
