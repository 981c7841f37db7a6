package controllermanager

import (
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

func TestDeletedPodDoesNotOccupyItsNode(t *testing.T) {
	s := scheduler{assumed: map[types.UID]string{"bound": "a", "stale": "b", "deleted": "c"}}
	cached := []corev1.Pod{
		{ObjectMeta: metav1.ObjectMeta{UID: "bound"}, Spec: corev1.PodSpec{NodeName: "a"}},
		{ObjectMeta: metav1.ObjectMeta{UID: "stale"}},
		{ObjectMeta: metav1.ObjectMeta{UID: "pending"}},
	}
	if got, want := s.podsPerNode(cached), map[string]int{"a": 1, "b": 1}; !maps.Equal(got, want) {
		t.Errorf("counted %v, want %v", got, want)
	}
	if want := map[types.UID]string{"stale": "b"}; !maps.Equal(s.assumed, want) {
		t.Errorf("still assumes %v, want %v", s.assumed, want)
	}
}
