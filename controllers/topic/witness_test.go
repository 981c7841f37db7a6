package topic

import (
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
)

func view(assignment ...int32) *hwv1alpha1.Partition {
	return &hwv1alpha1.Partition{
		ObjectMeta: metav1.ObjectMeta{Name: "view"},
		Spec:       hwv1alpha1.PartitionSpec{ManagedBy: hwv1alpha1.ManagedByTopic, Assignment: assignment},
	}
}

func TestTheWitnessAvoidsViewsAndThenPins(t *testing.T) {
	for want, views := range []map[int32]*hwv1alpha1.Partition{
		{0: view(0, 1), 1: view(0, 1), 2: view(0, 1)},
		{0: view(0, 1), 1: view(), 2: view()},
		{0: view(), 1: view()},
	} {
		o := created(orders(3, 2, nil))
		o.views = views
		for index := range int32(3) {
			if got := o.wantsChild(index); got != (int(index) == want) {
				t.Errorf("witness %d: wantsChild(%d) is %t", want, index, got)
			}
		}
	}
}

func TestTheOldWitnessStaysUntilTheNewOneExists(t *testing.T) {
	o := created(orders(3, 2, nil))
	o.t.Spec.PartitionObjects = hwv1alpha1.PartitionObjectsNone
	old := newChild(o.t, 0, "old")
	o.t.Finalizers, old.Finalizers = []string{finalizer}, []string{finalizer}
	api := fakeAPI(t, old)
	o.children, o.views = map[int32]*hwv1alpha1.Partition{0: old}, map[int32]*hwv1alpha1.Partition{0: view()}
	for _, want := range []int{2, 1} {
		var stored hwv1alpha1.PartitionList
		if _, err := (&Reconciler{Client: api}).syncChildren(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		if err := api.List(t.Context(), &stored); err != nil || len(stored.Items) != want {
			t.Fatalf("got %d Partitions, error %v; want %d", len(stored.Items), err, want)
		}
		for _, p := range stored.Items {
			o.children[p.Spec.Index] = &p
		}
		if !slices.ContainsFunc(stored.Items, func(p hwv1alpha1.Partition) bool { return len(p.Finalizers) > 0 }) {
			t.Errorf("none of %d Partitions has the finalizer", want)
		}
	}
}

func TestTheOldWitnessKeepsItsFinalizerUntilTheNewOneIsRecorded(t *testing.T) {
	o := created(orders(3, 2, nil))
	old, next := childAt(o.t, 0, 100), childAt(o.t, 1, 100)
	o.t.Finalizers, old.Finalizers = []string{finalizer}, []string{finalizer}
	o.children, o.views = map[int32]*hwv1alpha1.Partition{0: old, 1: next}, map[int32]*hwv1alpha1.Partition{0: view()}
	r := &Reconciler{Client: fakeAPI(t, old, next)}
	for _, recorded := range []*hwv1alpha1.Partition{old, next} {
		o.t.Status.WitnessUID = string(recorded.UID)
		if _, err := r.syncWitness(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		if got := o.children[0].Finalizers; (len(got) > 0) != (recorded == old) || len(o.children[1].Finalizers) == 0 {
			t.Errorf("with %s recorded, the old witness has %v and the new one %v", recorded.Name, got, o.children[1].Finalizers)
		}
	}
}

// childAt returns a Partition of t that was created in a second.
func childAt(t *hwv1alpha1.Topic, index int32, second int64) *hwv1alpha1.Partition {
	p := newChild(t, index, fmt.Sprint("orders-", index))
	p.UID, p.CreationTimestamp = types.UID(fmt.Sprint(index, "@", second)), metav1.Unix(second, 0)
	return p
}

func (o observed) storeStatus() {
	o.t.Status = status(o, rejection{}, topicadmin.Outcome{}, rejection{}, metav1.Unix(200, 0))
}

func TestAPartitionThatRacesWithAnOrphaningDeletionKeepsTheRecords(t *testing.T) {
	for _, mode := range []hwv1alpha1.PartitionObjects{hwv1alpha1.PartitionObjectsAll, hwv1alpha1.PartitionObjectsNone} {
		// An admission webhook can delay the creation by 30 s after the timestamp is set.
		for _, createdAt := range []int64{170, 198, 199, 200, 201} {
			o := created(orders(3, 2, nil))
			o.t.Spec.PartitionObjects = mode
			o.children = map[int32]*hwv1alpha1.Partition{0: childAt(o.t, 0, 100)}
			o.storeStatus()
			// The orphan is deleted, and a reconciliation from a stale cache has created another Partition.
			o.t.DeletionTimestamp = new(metav1.Unix(200, 0))
			o.children = map[int32]*hwv1alpha1.Partition{0: childAt(o.t, 0, createdAt)}
			o.t.Status = blockedStatus(o, rejection{}, metav1.Unix(201, 0))
			if planned := (deletion{observed: o}).rule().Decide(); planned.Delete != nil {
				t.Errorf("%s, created at %d: got %+v", mode, createdAt, planned)
			}
		}
	}
}

func TestARecordedPartitionOfTheSameSecondIsHeldAndDeletesTheRecords(t *testing.T) {
	for _, policy := range []hwv1alpha1.DeletionPolicy{hwv1alpha1.DeletionDelete, hwv1alpha1.DeletionRetain} {
		o := created(orders(3, 2, nil))
		o.t.Spec.DeletionPolicy = &policy
		o.children = map[int32]*hwv1alpha1.Partition{0: childAt(o.t, 0, 200), 1: childAt(o.t, 1, 200)}
		o.storeStatus()
		o.t.Spec.DeletionPolicy, o.t.DeletionTimestamp = new(hwv1alpha1.DeletionDelete), new(metav1.Unix(200, 0))
		r := &Reconciler{Client: fakeAPI(t, o.children[0], o.children[1])}
		if err := r.holdWitness(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		for index, p := range o.children {
			if err := r.Client.Get(t.Context(), client.ObjectKeyFromObject(p), p); err != nil {
				t.Fatal(err)
			}
			if p.DeletionTimestamp = o.t.DeletionTimestamp; len(p.Finalizers) == 0 {
				delete(o.children, index)
			}
		}
		if planned := (deletion{observed: o}).rule().Decide(); planned.Delete == nil {
			t.Errorf("after %s: got %+v", policy, planned)
		}
	}
}

func TestTheRecordedPartitionChangesOnlyForTheWitnessOrWhenItIsGone(t *testing.T) {
	o := created(orders(3, 2, nil))
	o.t.Spec.DeletionPolicy, o.children = nil, map[int32]*hwv1alpha1.Partition{}
	add := func(index int32) { o.children[index] = childAt(o.t, index, 100) }
	for i, step := range []struct {
		edit    func()
		want    string
		deletes bool
	}{
		{func() { add(2); add(1) }, "1@100", false},
		{func() { add(0) }, "1@100", false},
		{func() { o.t.Spec.DeletionPolicy = new(hwv1alpha1.DeletionDelete) }, "0@100", true},
		{func() { o.children[0].DeletionTimestamp = new(metav1.Unix(150, 0)) }, "0@100", true},
		{func() { delete(o.children, 0) }, "1@100", true},
		{func() { clear(o.children) }, "", false},
	} {
		step.edit()
		o.storeStatus()
		s := o.t.Status
		if s.WitnessUID != step.want || (s.DeletionPolicy == hwv1alpha1.DeletionDelete) != step.deletes {
			t.Errorf("step %d: got %q with %s, want %q", i, s.WitnessUID, s.DeletionPolicy, step.want)
		}
	}
}
