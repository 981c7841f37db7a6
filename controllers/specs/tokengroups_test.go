package specs

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestBrokersOfAnEarlierReleaseGetNoTokenGroups(t *testing.T) {
	for name, c := range map[string]struct {
		format *hwv1alpha1.FormatStatus
		pinned int32
		want   bool
	}{
		"nodes have not reported": {},
		"new":                     {format: &hwv1alpha1.FormatStatus{}, want: true},
		"new and pinned":          {format: &hwv1alpha1.FormatStatus{}, pinned: 4},
		"upgrading":               {format: &hwv1alpha1.FormatStatus{Version: 4}, pinned: 5},
		"finalized":               {format: &hwv1alpha1.FormatStatus{Version: 5}, want: true},
	} {
		rs := &hwv1alpha1.ReplicaSet{}
		rs.Spec.FormatVersion, rs.Status.Format = c.pinned, c.format
		if got := ReadsTokenGroups(rs); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
