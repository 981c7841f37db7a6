package setup

import (
	"context"
	"slices"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// reviewer allows the resources that it lists for a namespace.
type reviewer struct {
	client.Writer
	allowed map[string][]string
}

func (r reviewer) Create(_ context.Context, object client.Object, _ ...client.CreateOption) error {
	review := object.(*authorizationv1.SelfSubjectAccessReview)
	attributes := review.Spec.ResourceAttributes
	review.Status.Allowed = slices.Contains(r.allowed[attributes.Namespace], attributes.Resource)
	return nil
}

func TestOutdatedRBACRulesAreNamed(t *testing.T) {
	c := reviewer{allowed: map[string][]string{
		"":        {"hwreplicasets", "secrets", "hwusers", "mirrors"},
		"current": {"hwreplicasets", "secrets", "networkpolicies", "hwusers", "mirrors"},
		"old":     {"hwreplicasets"},
	}}
	if err := CheckPermissions(t.Context(), c, []string{"current", "deleted"}); err != nil {
		t.Error(err)
	}
	for want, namespaces := range map[string][]string{
		"may not list networkpolicies.networking.k8s.io in all namespaces":                                                                               nil,
		"may not list secrets, networkpolicies.networking.k8s.io, hwusers.replication.highwater.dev, mirrors.replication.highwater.dev in namespace old": {"current", "old"},
	} {
		if err := CheckPermissions(t.Context(), c, namespaces); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", namespaces, err, want)
		}
	}
}
