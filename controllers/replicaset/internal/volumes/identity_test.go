//go:build ignore

package replicaset

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestChooseClusterID(t *testing.T) {
	a, b, fresh := specs.ClusterID("a"), specs.ClusterID("b"), specs.ClusterID(healthy().rs.UID)
	retained := func(id int32, role hwv1alpha1.NodeRole, clusterID ident.UUID) claim {
		former := healthy().rs
		former.UID = "former"
		pvc := specs.Claim(former, specs.Node{ID: id, Role: role}, clusterID, directory(id), 1)
		identity, _ := specs.ClaimIdentity(former, pvc)
		return claim{pvc, identity}
	}
	broker, voter, other := retained(0, hwv1alpha1.RoleData, a), retained(1000, hwv1alpha1.RoleVoter, a), retained(1, hwv1alpha1.RoleData, b)
	terminating := retained(1, hwv1alpha1.RoleData, b)
	terminating.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)}
	adoptB := func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Adopt = &hwv1alpha1.AdoptSpec{ClusterID: b.String()} }

	for name, c := range map[string]struct {
		claims  []claim
		edit    func(*hwv1alpha1.ReplicaSet)
		want    ident.UUID
		wantErr string
	}{
		"no PVCs":              {want: fresh},
		"one cluster":          {claims: []claim{broker, voter}, want: a},
		"terminating PVC":      {claims: []claim{terminating}, want: fresh},
		"two clusters":         {claims: []claim{broker, other}, wantErr: "set spec.adopt.clusterId"},
		"selected cluster":     {claims: []claim{broker, other}, edit: adoptB, want: b},
		"selection is missing": {claims: []claim{broker}, edit: adoptB, wantErr: a.String() + " on data-logs-0"},
		"was Combined":         {claims: []claim{retained(0, hwv1alpha1.RoleCombined, a)}, wantErr: "quorum.mode Combined"},
		"was Dedicated": {
			claims: []claim{voter}, wantErr: "quorum.mode Dedicated",
			edit: func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Quorum.Mode = hwv1alpha1.QuorumCombined },
		},
		"other namespace": {
			claims: []claim{voter}, wantErr: "from namespace n",
			edit: func(rs *hwv1alpha1.ReplicaSet) { rs.Namespace = "clone" },
		},
		"status has the id of a cluster that never started": {
			claims: []claim{voter}, want: a,
			edit: func(rs *hwv1alpha1.ReplicaSet) { rs.Status.ClusterID = fresh.String() },
		},
		"started cluster keeps its id": {
			claims: []claim{other}, want: a,
			edit: func(rs *hwv1alpha1.ReplicaSet) {
				adoptB(rs)
				rs.Status.ClusterID, rs.Status.Quorum = a.String(), &hwv1alpha1.QuorumStatus{}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			rs := healthy().rs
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
