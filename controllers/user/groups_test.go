package user

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAccessToAGroupWaitsForItsConfigs(t *testing.T) {
	b, u := newBench(t), newUser(hwv1alpha1.UserExternal, "1", allowRead("withdrawn"))
	b.apply(u, "")
	queue := allowRead("workers")
	queue.Resource.Type = hwv1alpha1.ResourceGroup
	u.Spec.ACLs = []hwv1alpha1.ACLRule{queue, allowRead("orders")}
	if p := b.plan(u, "").withoutGroupAccess(); len(p) != 2 || len(p[0].create) != 1 || p[0].create[0].name != "orders" || p[1].remove[0].name != "withdrawn" {
		t.Errorf("got %+v", []step(p))
	}
}
