package volumes

import (
	"errors"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestDeletedReplicaSetInTheCacheAdoptsNothing(t *testing.T) {
	cached, live := fixture.Healthy(), fixture.Healthy().RS
	live.UID = "successor"
	server := &fixture.LiveObjects{RS: live, PVC: specs.Claim(live, specs.Node{}, specs.ClusterID("a"), fixture.Directory(0), 0)}
	if _, err := Find(t.Context(), fixture.API(cached.RS, server, server), server, nil); !errors.Is(err, kube.ErrStale) {
		t.Errorf("got %v, want ErrStale", err)
	}
}

func TestStepsReturnTheirPVCsAndLeaveTheSnapshotAlone(t *testing.T) {
	snap := fixture.Healthy()
	snap.Nodes, snap.Pods, snap.Claims, snap.ClusterID = snap.Nodes[:1], nil, map[int32]observed.Claim{}, specs.ClusterID("a")
	registration := snap.Cluster
	snap.Cluster = observed.Cluster{}
	server := fake.NewClientBuilder().Build()
	api := fixture.API(snap.RS, server, server)

	created, _, err := Reconcile(t.Context(), api, snap)
	if err != nil || len(created) != 1 || len(snap.Claims) != 0 {
		t.Fatalf("returned %d PVCs and left %d in the snapshot, want 1 and 0: %v", len(created), len(snap.Claims), err)
	}
	snap.Claims, snap.Cluster = created, registration
	fixture.Commit(&snap, &metadata.RegisterBrokerRecord{BrokerEpoch: 2, IncarnationID: ident.UUID{2}, LogDirs: []ident.UUID{created[0].DirectoryID}})
	marked, _, err := MarkFormatted(t.Context(), api, snap)
	if err != nil || !marked[0].Formatted || snap.Claims[0].Formatted {
		t.Errorf("formatted in the result: %t, in the snapshot: %t, error %v", marked[0].Formatted, snap.Claims[0].Formatted, err)
	}
}
