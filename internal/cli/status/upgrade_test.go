package status

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func TestOnlyAnUnversionedClusterHasANote(t *testing.T) {
	at := metav1.NewTime(time.Date(2027, 1, 6, 12, 0, 0, 0, time.UTC))
	for _, c := range []struct {
		requested int32
		format    *hwv1alpha1.FormatStatus
		want      string
	}{
		{},
		{format: &hwv1alpha1.FormatStatus{Version: 5}},
		{format: &hwv1alpha1.FormatStatus{Version: 5, FinalizesAt: &at}},
		{requested: 4, format: &hwv1alpha1.FormatStatus{Version: 5}},
		{requested: 4, format: &hwv1alpha1.FormatStatus{Version: 4}, want: "remove spec.formatVersion"},
	} {
		rs := &resolved.ReplicaSet{}
		rs.Spec.FormatVersion, rs.Status.Format = c.requested, c.format
		if got := unversionedNote(rs); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v has the note %q, want %q", c.format, got, c.want)
		}
	}
}

func TestTheVersionsShowAnUpgradeAndHowLongItCanBeRolledBack(t *testing.T) {
	at := metav1.NewTime(time.Date(2027, 1, 6, 12, 0, 0, 0, time.UTC))
	old, upgraded := Node{Version: "0.5.0", Image: "old", PodState: "Ready"}, Node{Version: "0.6.0", Image: "new", PodState: "Ready"}
	starting := Node{Version: "0.5.0", Image: "new", PodState: "NotReady"}
	for _, c := range []struct {
		nodes  []Node
		format *hwv1alpha1.FormatStatus
		want   string
	}{
		{[]Node{old, old}, &hwv1alpha1.FormatStatus{Version: 5}, "0.5.0; 0 of 2 nodes are ready with image new"},
		{[]Node{upgraded, starting, old}, &hwv1alpha1.FormatStatus{Version: 5},
			"0.5.0 on 2 nodes, 0.6.0 on 1 node; 1 of 3 nodes are ready with image new; can be rolled back to 0.5.0"},
		{[]Node{upgraded}, &hwv1alpha1.FormatStatus{Version: 5, FinalizesAt: &at}, "0.6.0; can be rolled back to 0.5.0 until 2027-01-06T12:00:00Z"},
		{[]Node{upgraded}, &hwv1alpha1.FormatStatus{Version: 6}, "0.6.0; no rollback to an earlier release"},
		{[]Node{{Version: "v0.5.1"}}, &hwv1alpha1.FormatStatus{Version: 5}, "v0.5.1"},
		{[]Node{{Version: "0.5.0"}}, &hwv1alpha1.FormatStatus{Version: 4}, "0.5.0"},
		{[]Node{upgraded}, &hwv1alpha1.FormatStatus{Version: 4}, "0.6.0; can be rolled back to 0.5.0"},
		{[]Node{{Version: "dev"}}, &hwv1alpha1.FormatStatus{Version: 5}, "dev; can be rolled back to 0.5.0"},
		{[]Node{upgraded, {}}, nil, "0.6.0 on 1 node, unknown on 1 node"},
	} {
		rs := &resolved.ReplicaSet{}
		rs.Spec.Image, rs.Status.Format = "new", c.format
		if got := versionsOf(rs, c.nodes).Summary; got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
