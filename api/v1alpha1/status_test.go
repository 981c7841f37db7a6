package v1alpha1_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Server-side apply turns an object that loses its last field into null, which the schema rejects, and the whole status
// then stays as it was. It replaces an atomic object as a whole instead.
func TestEveryStatusObjectThatCanBeEmptyIsAtomic(t *testing.T) {
	var check func(path string, parent schema)
	check = func(path string, parent schema) {
		for name, field := range parent.Properties {
			if ptr.Deref(field.XListType, "") == "map" {
				field = *field.Items.Schema
			}
			if len(field.Properties) == 0 || ptr.Deref(field.XMapType, "") == "atomic" {
				continue
			}
			if len(field.Required) == 0 {
				t.Errorf("%s.%s has no required field: mark its type with +structType=atomic", path, name)
			}
			check(path+"."+name, field)
		}
	}
	for _, plural := range []string{"hwreplicasets", "partitions", "topics", "hwusers", "mirrors"} {
		check(plural+": status", installedSchema(t, plural).Properties["status"])
	}
}

func TestAnAppliedStatusObjectCanBecomeEmpty(t *testing.T) {
	stored := object(t, "ReplicaSet", "emptied-status", replicaSet)
	if err := api.Create(t.Context(), stored); err != nil {
		t.Fatal(err)
	}
	for _, status := range []map[string]any{
		{"volumes": map[string]any{"brokerSize": "1Gi"}, "rebalance": map[string]any{"startedAt": "2026-01-01T00:00:00Z"}},
		{"volumes": map[string]any{}, "rebalance": map[string]any{}},
	} {
		applied := &unstructured.Unstructured{Object: map[string]any{"status": status}}
		applied.SetGroupVersionKind(stored.GroupVersionKind())
		applied.SetNamespace(stored.GetNamespace())
		applied.SetName(stored.GetName())
		if err := api.Status().Apply(t.Context(), client.ApplyConfigurationFromUnstructured(applied), client.FieldOwner("test")); err != nil {
			t.Errorf("apply %v: %v", status, err)
		}
	}
}
