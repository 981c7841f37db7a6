package main

import (
	"net/http"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// cachingMapper remembers the mappings that it has found. With --watch-namespaces, every read from the cache looks up
// its kind's scope, and controller-runtime's mapper searches all API groups for that. Failures are not remembered, so a
// CRD that is installed later is found.
type cachingMapper struct {
	meta.RESTMapper
	found sync.Map // schema.GroupVersionKind, without a version for the preferred one, to *meta.RESTMapping
}

func newMapper(config *rest.Config, httpClient *http.Client) (meta.RESTMapper, error) {
	mapper, err := apiutil.NewDynamicRESTMapper(config, httpClient)
	return &cachingMapper{RESTMapper: mapper}, err
}

// RESTMapping implements meta.RESTMapper. Do not modify the result.
func (m *cachingMapper) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	key := kind.WithVersion("")
	switch {
	case len(versions) > 1:
		return m.RESTMapper.RESTMapping(kind, versions...)
	case len(versions) == 1:
		key.Version = versions[0]
	}
	if mapping, found := m.found.Load(key); found {
		return mapping.(*meta.RESTMapping), nil
	}
	mapping, err := m.RESTMapper.RESTMapping(kind, versions...)
	if err == nil {
		m.found.Store(key, mapping)
	}
	return mapping, err
}
