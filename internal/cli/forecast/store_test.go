package forecast

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestIndexFollowsChangesWithoutReadingOtherObjects(t *testing.T) {
	partition := func(name, topic string) *hwv1alpha1.Partition {
		return &hwv1alpha1.Partition{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Spec: hwv1alpha1.PartitionSpec{Topic: topic}}
	}
	s, reads := newStore(), 0
	for i := range 100 {
		s.put(partition(fmt.Sprint("p", i), fmt.Sprint("t", i/2)))
	}
	_ = s.IndexField(t.Context(), &hwv1alpha1.Partition{}, "topic", func(o client.Object) []string {
		reads++
		return []string{o.(*hwv1alpha1.Partition).Spec.Topic}
	})
	reads = 0
	s.put(partition("p2", "t0"))
	s.remove(partition("p0", ""))
	for topic, want := range map[string]string{"t0": "[p1 p2]", "t1": "[p3]"} {
		var list hwv1alpha1.PartitionList
		err := s.list(&list, (&client.ListOptions{}).ApplyOptions([]client.ListOption{client.MatchingFields{"topic": topic}}))
		var names []string
		for _, p := range list.Items {
			names = append(names, p.Name)
		}
		if err != nil || fmt.Sprint(names) != want {
			t.Errorf("topic %s has %v, want %s; error: %v", topic, names, want, err)
		}
	}
	if reads > 3 {
		t.Errorf("2 changes and 2 lists read %d objects", reads)
	}
}
