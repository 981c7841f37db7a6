package topic

import (
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// readers returns the next status.readers. It comes from the committed ACLs, so a namespace leaves it only once its
// access has ended. A Topic that has never been shared does not pay for the search.
func (o observed) readers() (namespaces []string) {
	t, name := o.t, o.t.EffectiveTopic()
	switch {
	case len(t.Spec.Readers)+len(t.Status.Readers) == 0, o.outranked, o.grant().CheckTopicName(name) != nil:
		return nil
	case o.state.Image == nil:
		return t.Status.Readers
	}
	for _, tenant := range tenancy.Tenants(o.set) {
		if !strings.HasPrefix(name, tenant.Prefix) {
			namespaces = append(namespaces, tenant.Namespace)
		}
	}
	reading := access.TenantsAllowedOn(o.state.Image, name)
	namespaces = slices.DeleteFunc(namespaces, func(namespace string) bool { return !reading[namespace] })
	slices.Sort(namespaces)
	return namespaces[:min(len(namespaces), hwv1alpha1.MaxTopicReaders)]
}
