package topic

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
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

func TestRecordsStayUntilTheStatusHasRecordedAWitness(t *testing.T) {
	for name, edit := range map[string]func(*observed){
		"None":  func(o *observed) { o.t.Spec.PartitionObjects = hwv1alpha1.PartitionObjectsNone },
		"views": func(o *observed) { o.views = map[int32]*hwv1alpha1.Partition{0: view(), 1: view(), 2: view()} },
	} {
		for _, exists := range []bool{false, true} {
			o := created(orders(3, 2, nil))
			if edit(&o); exists {
				o.children = map[int32]*hwv1alpha1.Partition{0: newChild(o.t, 0, "witness")}
			}
			o.t.Status = status(o, rejection{}, outcome{}, rejection{}, metav1.Unix(200, 0))
			// If it is new, the garbage collector may have missed it.
			o.children = map[int32]*hwv1alpha1.Partition{0: newChild(o.t, 0, "witness")}
			if planned := (deletion{observed: o}).plan(); (planned.topic != nil) != exists {
				t.Errorf("%s, witness %t: got %+v", name, exists, planned)
			}
		}
	}
}

func TestAWitnessCountsIfItPrecedesTheDeletionEvenWhileItIsDeleted(t *testing.T) {
	deleted := metav1.Unix(100, 0)
	for createdAt, deletes := range map[int64]bool{99: true, 100: true, 101: false} {
		o := created(orders(3, 2, nil))
		o.t.Spec.PartitionObjects, o.t.Status.DeletionPolicy = hwv1alpha1.PartitionObjectsNone, hwv1alpha1.DeletionDelete
		witness := newChild(o.t, 0, "witness")
		witness.CreationTimestamp, witness.DeletionTimestamp = metav1.Unix(createdAt, 0), &deleted
		o.children = map[int32]*hwv1alpha1.Partition{0: witness}
		o.t.Status = status(o, rejection{}, outcome{}, rejection{}, deleted)
		o.t.DeletionTimestamp = &deleted
		if planned := (deletion{observed: o}).plan(); (planned.topic != nil) != deletes {
			t.Errorf("created at %d: got %+v", createdAt, planned)
		}
	}
}
