package report

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestOnlyStalledReplicaSetsAreExportedWithTheirReason(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	cache := fake.NewClientBuilder().WithScheme(scheme).WithObjects(&hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "new"}})
	for name, reason := range map[string]string{"invalid": hwv1alpha1.ReasonInvalidSpec, "rolling": hwv1alpha1.ReasonPodsOutdated} {
		c := NewConditions(hwv1alpha1.KindReplicaSet, 1, nil, metav1.Now())
		for _, condition := range hwv1alpha1.ConditionTypes(hwv1alpha1.KindReplicaSet) {
			c.Omit(condition)
		}
		c.Set(hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, reason, "spec.config: unknown broker config")
		c.SummarizeReplicaSet()
		cache.WithObjects(&hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: name}, Status: hwv1alpha1.ReplicaSetStatus{Conditions: c.Done()}})
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(StatusCollector{Cache: cache.Build()})
	families, err := registry.Gather()
	if err != nil || len(families) != 1 || len(families[0].GetMetric()) != 1 {
		t.Fatalf("gathered %v, %v; want 1 series", families, err)
	}
	var got []string
	for _, label := range families[0].GetMetric()[0].GetLabel() {
		got = append(got, label.GetName()+"="+label.GetValue())
	}
	if want := []string{"namespace=n", "reason=InvalidSpec", "replicaset=invalid"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
