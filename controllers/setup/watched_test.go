package setup

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAnUnwatchedNamespaceIsEmpty(t *testing.T) {
	scheme, err := Scheme()
	if err != nil {
		t.Fatal(err)
	}
	stored := fake.NewClientBuilder().WithScheme(scheme)
	for _, namespace := range []string{"watched", "other"} {
		stored.WithObjects(&hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "app"}})
	}
	c := scopedClient{stored.Build(), []string{"watched"}}
	for namespace, want := range map[string]int{"watched": 1, "other": 0} {
		var list hwv1alpha1.UserList
		if err := c.List(t.Context(), &list, client.InNamespace(namespace)); err != nil || len(list.Items) != want {
			t.Errorf("%s: listed %d, error %v", namespace, len(list.Items), err)
		}
		if err := c.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "app"}, &hwv1alpha1.User{}); apierrors.IsNotFound(err) != (want == 0) {
			t.Errorf("%s: Get returned %v", namespace, err)
		}
	}
}
