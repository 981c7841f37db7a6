package volumes

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestChooseClusterID(t *testing.T) {
	a, b, fresh := specs.ClusterID("a"), specs.ClusterID("b"), specs.ClusterID(fixture.Healthy().RS.UID)
	retained := func(id int32, role hwv1alpha1.NodeRole, clusterID ident.UUID) observed.Claim {
		former := fixture.Healthy().RS
		former.UID = "former"
		pvc := specs.Claim(former, specs.Node{ID: id, Role: role}, clusterID, fixture.Directory(id), 1)
		identity, _ := specs.ClaimIdentity(former, pvc)
		return observed.Claim{PersistentVolumeClaim: pvc, Identity: identity}
	}
	broker, voter, other := retained(0, hwv1alpha1.RoleData, a), retained(1000, hwv1alpha1.RoleVoter, a), retained(1, hwv1alpha1.RoleData, b)
	terminating := retained(1, hwv1alpha1.RoleData, b)
	terminating.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)}
	adoptB := func(rs *resolved.ReplicaSet) { rs.Spec.Adopt = &hwv1alpha1.AdoptSpec{ClusterID: b.String()} }

	for name, c := range map[string]struct {
		claims  []observed.Claim
		edit    func(*resolved.ReplicaSet)
		want    ident.UUID
		wantErr string
	}{
		"no PVCs":              {want: fresh},
		"one cluster":          {claims: []observed.Claim{broker, voter}, want: a},
		"terminating PVC":      {claims: []observed.Claim{terminating}, want: fresh},
		"two clusters":         {claims: []observed.Claim{broker, other}, wantErr: "set spec.adopt.clusterId"},
		"selected cluster":     {claims: []observed.Claim{broker, other}, edit: adoptB, want: b},
		"selection is missing": {claims: []observed.Claim{broker}, edit: adoptB, wantErr: a.String() + " on data-logs-0"},
		"was Combined":         {claims: []observed.Claim{retained(0, hwv1alpha1.RoleCombined, a)}, wantErr: "quorum.mode Combined"},
		"was Dedicated": {
			claims: []observed.Claim{voter}, wantErr: "quorum.mode Dedicated",
			edit: func(rs *resolved.ReplicaSet) { rs.Spec.Quorum.Mode = hwv1alpha1.QuorumCombined },
		},
		"other namespace": {
			claims: []observed.Claim{voter}, wantErr: "from namespace n",
			edit: func(rs *resolved.ReplicaSet) { rs.Namespace = "clone" },
		},
		"status has the id of a cluster that never started": {
			claims: []observed.Claim{voter}, want: a,
			edit: func(rs *resolved.ReplicaSet) { rs.Status.ClusterID = fresh.String() },
		},
		"started cluster keeps its id": {
			claims: []observed.Claim{other}, want: a,
			edit: func(rs *resolved.ReplicaSet) {
				adoptB(rs)
				rs.Status.ClusterID, rs.Status.Quorum = a.String(), &hwv1alpha1.QuorumStatus{}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			rs := fixture.Healthy().RS
			if c.edit != nil {
				c.edit(rs)
			}
			got, err := chooseClusterID(rs, c.claims)
			if got != c.want || (err != nil) != (c.wantErr != "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("got %s, %v; want %s, %q", got, err, c.want, c.wantErr)
			}
		})
	}
}
