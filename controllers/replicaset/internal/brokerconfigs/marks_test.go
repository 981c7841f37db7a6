package brokerconfigs

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
)

// controller commits tenants' limits to a snapshot.
type controller struct {
	cluster.Admin
	snap     *observed.Snapshot
	requests int
}

func (c *controller) AlterMarks(_ context.Context, request *kmsg.IncrementalAlterConfigsRequest) error {
	c.requests++
	for _, record := range marks.Records(nil, &request.Resources[0]) {
		fixture.Commit(c.snap, record)
	}
	return nil
}

func TestTheMetadataFollowsTheGrants(t *testing.T) {
	snap := fixture.Healthy()
	c := &controller{snap: &snap}
	snap.Admin = c
	expect := func(step string, requests int, recorded bool) {
		t.Helper()
		for range 2 {
			RecordMarks(t.Context(), &findings.Log{}, snap)
		}
		if got := tenantlimit.PeersOf(snap.State.Image, "User:system:serviceaccount:shop:a").Includes("User:shop.b"); c.requests != requests || got != recorded {
			t.Fatalf("%s: %d requests, and recorded is %t", step, c.requests, got)
		}
	}
	expect("no tenants", 0, false)
	snap.RS.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Topics: &hwv1alpha1.TenantTopics{MaxPartitions: 4}}}
	expect("a tenant", 1, true)
	(*snap.RS.Spec.Tenants)[0].Topics.MaxPartitions = 8
	expect("a higher limit", 2, true)
	snap.RS.Spec.Tenants = &[]hwv1alpha1.Tenant{}
	expect("a withdrawal", 3, false)
}
