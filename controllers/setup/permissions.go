package setup

import (
	"context"
	"fmt"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// CheckPermissions returns an error if the operator has the RBAC rules of an earlier release. Its cache would never
// sync, and it would exit minutes later with a timeout. No namespaces means all of them.
func CheckPermissions(ctx context.Context, c client.Writer, namespaces []string) error {
	if len(namespaces) == 0 {
		namespaces = []string{""}
	}
	for _, namespace := range namespaces {
		// A review that fails proves nothing, and the cache reports an unreachable API server.
		denied := func(resource schema.GroupResource) bool {
			review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
				ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: namespace, Verb: "list", Group: resource.Group, Resource: resource.Resource},
			}}
			return c.Create(ctx, review) == nil && !review.Status.Allowed
		}
		if denied(schema.GroupResource{Group: hwv1alpha1.GroupVersion.Group, Resource: "hwreplicasets"}) {
			continue // It has no Role here at all, or not yet.
		}
		var missing []string
		for _, resource := range []schema.GroupResource{
			{Resource: "secrets"}, networkingv1.Resource("networkpolicies"), {Group: hwv1alpha1.GroupVersion.Group, Resource: "hwusers"},
			{Group: hwv1alpha1.GroupVersion.Group, Resource: "mirrors"},
		} {
			if denied(resource) {
				missing = append(missing, resource.String())
			}
		}
		if len(missing) > 0 {
			where := "all namespaces"
			if namespace != "" {
				where = "namespace " + namespace
			}
			return fmt.Errorf("the operator may not list %s in %s: apply the RBAC rules of this release, with helm upgrade or from config/rbac",
				strings.Join(missing, ", "), where)
		}
	}
	return nil
}
