package main

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestMapperRemembersOnlyWhatItFound(t *testing.T) {
	preferred, other := schema.GroupVersion{Group: "example.com", Version: "v2"}, schema.GroupVersion{Group: "example.com", Version: "v1"}
	kind := preferred.WithKind("Widget").GroupKind()
	served := meta.NewDefaultRESTMapper([]schema.GroupVersion{preferred, other})
	m := &cachingMapper{RESTMapper: served}
	if _, err := m.RESTMapping(kind); !meta.IsNoMatchError(err) {
		t.Fatalf("before the CRD is installed: got error %v", err)
	}
	served.Add(preferred.WithKind(kind.Kind), meta.RESTScopeNamespace)
	served.Add(other.WithKind(kind.Kind), meta.RESTScopeNamespace)
	expect := func(want string, versions ...string) {
		t.Helper()
		if mapping, err := m.RESTMapping(kind, versions...); err != nil || mapping.Resource.Version != want {
			t.Errorf("versions %q: got %v, %v; want %s", versions, mapping, err, want)
		}
	}
	expect("v2")
	expect("v1", "v1")
	expect("v1", "v3", "v1")
	m.RESTMapper = meta.NewDefaultRESTMapper(nil) // It finds nothing.
	expect("v2")
	expect("v1", "v1")
}
